// Package producers checks the producer contract (sdk/producers.md) for every library.
//
// # The driver of a library
//
// A library adds a small program and a row to libraries in main_test.go. The program creates one client from
// FASTQUEUE_URL and FASTQUEUE_API_KEY_FILE. Its last argument is the retry timeout in seconds. Bodies are plain text.
//
// Each line of its standard input is a call in JSON. The program begins it at once, also while others are under way:
//
//	{"id": 1, "call": "create", "queue": "jobs", "settings": {"max_length": 5}}
//	{"id": 2, "call": "send", "queue": "jobs", "messages": [{"MessageBody": "a", "Priority": 1}]}
//	{"id": 3, "call": "batch", "queue": "jobs", "messages": [{"MessageBody": "a"}, {"MessageBody": "b"}]}
//	{"id": 4, "call": "wait", "queue": "jobs", "name": "ID of a job"}
//	{"id": 5, "call": "wait_for_set", "queue": "jobs", "name": "name of a set"}
//	{"id": 6, "call": "signal", "queue": "jobs", "name": "ID of a job"}
//	{"id": 7, "call": "advance", "queue": "jobs", "seconds": 89}
//
// Settings and messages have the names of the API. The program passes each one to the library's public option for it.
// A signal has the name "go" and the JSON value 1.
// "advance" stops the clock of the library, and moves it forward. Pauses still take real time.
// When a call ends, the program prints one line. A batch fails with the error of its first failed message:
//
//	{"id": 2}
//	{"id": 3, "error": "any text", "outcome": "unknown"}
//
// The libraries must be installed first, with "check.sh install" in sdk/python, sdk/typescript and sdk/java.
package producers
