// Package contract checks the worker contract (sdk/worker-contract.md) for every kind of worker, with real nodes.
//
// # The program of a worker
//
// A library adds a small program and a row to kinds in main_test.go. The program gets FASTQUEUE_URL, FASTQUEUE_API_KEY and these
// arguments. Times are whole seconds, and 0 means the default of the library:
//
//	QUEUE SLOTS VISIBILITY_TIMEOUT TIME_LIMIT DRAIN_TIME [OPTION...]
//
// For a kind with isLibrary, QUEUE can be several names with commas, which are added to one worker in this order. Only
// such a kind gets options:
//
//	shared       SLOTS is the concurrency of the worker, and the queues have none of their own
//	in-order     the queues do not take turns for shared slots
//	long-turns   a free slot waits 40 times as long for a queue, so a slow node changes no order
//	until-empty  the worker ends with exit code 0 when its queues are empty
//	keep-slot    a cancelled job keeps its slot until it returns
//	batch SIZE WAIT
//	             see "Batches" below. It is the only option then
//
// It is one process. SIGTERM and SIGINT stop it gracefully, with exit code 0. If the worker ends with an error, the program prints
// it and exits with another code.
//
// The first line of a body is "NAME ACTION [ARGUMENT]", and the argument can contain spaces. A job prints "begin NAME PID", where PID
// is the process that runs it. Each line goes to the program's standard output at once, in one write, and logs go to standard error.
// Then the job does what the action says:
//
//	ok           succeed without a result
//	fail TEXT    fail with this reason
//	panic        make an error that no code of the job handles
//	crash        kill the worker with SIGKILL
//	sleep N      succeed after N seconds
//	spawn N      run "sleep N" as a child, print "child NAME PID", and fail if it does; only for a kind without hasProcesses
//	wait FILE    succeed when the file exists
//	block N      succeed after N seconds, without yielding the thread or event loop, even if told to end
//	hang N       like block, but let the event loop run; only for a kind with sharesLoop
//	result TEXT  succeed with exactly this result, which is not encoded as JSON
//	large N      succeed with a result of N times "x"
//	binary       succeed with a result that is not UTF-8: the byte 0xff, or a lone surrogate if strings cannot have it
//	follow TEXT  like result, and send the follow-up job "NAME-next ok" to the first QUEUE; only for a kind with isLibrary
//	continue     succeed, and send that follow-up job with the key NAME; likewise
//	send TO N    succeed, and send the follow-up jobs "NAME-1 ok" to "NAME-N ok" to the queue TO; likewise
//	history      print "history NAME LAST COUNT DIED_IN ERROR", and fail with "failure-" and COUNT plus 1; likewise.
//	             LAST is true or false, COUNT the number of failures, and ERROR the "failure-" and number in the newest one.
//	             A missing DIED_IN or ERROR is "-"
//	give-up TEXT fail with GiveUp; likewise
//	snooze       return the job for a second, without a failure; likewise
//	ask URL SCOPE HOW
//	             GET the URL. After a 429, pause the "queue" or "group" for its Retry-After; likewise. HOW is "snooze",
//	             "fail" with the reason "limited", or "nested" for that failure inside a group of errors (Java: as a cause)
//	restart BODY restart the job with this body; likewise
//	progress P   report the progress P, and succeed; likewise
//	flow JSON    run a list of operations with steps, print "end NAME", and succeed; likewise
//	program STATE SOCKET
//	             run a job of a random program; likewise
//	report FILE  report the progress "1", "2" and so on, about 1,000 times a second, until the file exists. Then report "last",
//	             print "reported NAME", and run until the worker ends the job
//	output TEXT  write TEXT and a newline as live output, and succeed
//	spill TEXT   like output, but fail
//	chatter FILE write the lines "1", "2" and so on as output, about 100 a second, until the file exists. Then write the
//	             line "last", and succeed
//	flood N      write N lines of 341 times "€" as output at once, then the line "last", and succeed
//	linger N     run until told to end, print "told NAME", go on for N seconds whatever happens, print "left NAME", and fail
//	persist N    like linger, but succeed
//
// If the worker tells a job to end during sleep, wait or report, the job prints "told NAME" and fails.
//
// Jobs do not check their results, and give one whether they are kept or not. The library makes a kept job dead if its result cannot be
// stored. The reason contains "result too large" or "UTF-8". That of a job which has reached its time limit contains "time limit".
//
// If each job has processes of its own, block has a grandchild and prints its ID after PID. Such a worker also has the action
// "leave": succeed, and leave a child that keeps standard input open for a minute without reading it, with its ID after PID.
//
// The jobs of "receive --post" run in application_test.go, and PID is that of the worker. They have no action spawn, and none from
// report on.
//
// # Batches
//
// With the option batch, QUEUE is "APP.JOB", SLOTS counts batches, WAIT is in milliseconds, and bodies
// and results are JSON strings. The handler prints "batch" and the names of its jobs. It then runs their
// actions in turn, without "begin", and returns the result or error of each. There are two more actions:
//
//	raise ACTION  run the action, and raise its error for the whole batch
//	omit          leave out this job's result, so the list is too short
//
// # The operations of a flow
//
// An operation that is a string is an action, without "begin". The others are objects, in which "op" is one of these
// words. An error ends the list, and passes up:
//
//	step       a step with "name", and perhaps "attempts". Its function prints "run NAME STEP LAST", where LAST says whether
//	           this is the job's last attempt, and runs the operations "do". It returns "value", or null, or "size" times
//	           "x". With "special", it returns what JSON cannot encode.
//	           "seconds" is its timeout. "queue" sets on_rollback: a job for that queue, with the step's name as its body.
//	           "commit" sets the option commit
//	wait       wait under "name" for "seconds"
//	wait_for   wait for the signal "name", for "seconds" or forever
//	call       send the one body in "items" to "queue" as a child, exactly as it is, and perhaps in a "group"
//	call_many  the same for all "items". With "errors", failed children are no error
//	wait_any   wait forever for one of the signals "items", and print "got NAME SIGNAL VALUE"
//	has        print "has NAME STEP BOOLEAN" for "name"
//	try        run "do". After a failed step, a timeout or a failed child, print "caught NAME KIND STEP" and run "else".
//	           KIND is step, timeout or child. With "errors", the error then passes up
//	swallow    run "do", and ignore every error
//	start      run "do" in the background, ignore its errors, and go on after 300 ms, or at once if "seconds" is 0
//	race       run "do" in the background for "seconds". If it has not ended by then, cancel it without waiting for
//	           its end, and run "else". A language that cannot cancel it lets it run
//	together   run the operations "do" concurrently; only for a kind with sharesLoop
//	if         run "do" if "file" exists, and otherwise "else"
//
// The first five then print "got NAME STEP VALUE" with compact JSON. A step with "size" prints the length, and one with
// "special" prints false. Calls print a list such as [7,null,failed].
//
// # Random programs
//
// program_test.go runs generated workflows with failing steps, stops, timeouts, killed workers and retries.
// An oracle then runs each one as plain code, and compares the results, the runs of each step, and the
// follow-up jobs. A seed always gives the same program, but the timing differs between runs.
//
// The job of a program asks a service in the test what to do. For each request, it connects to the Unix
// socket, writes the line "NAME WHAT STATE JOB_ID PID", and reads to the end. The answer "fail" makes it
// fail, and "give-up" fail with GiveUp. Any other answer is the number of earlier requests for WHAT, a
// space, and a value. Each run first asks for its own NAME, and gets its instructions as JSON.
//
// STATE is a number that depends on every value that the job has seen: mixing in a value makes it
// (STATE * 31 + value) % 1,000,003. The last STATE is the job's result. The full name of an instruction is
// its "name", and a suffix such as ".0.1" with the turns of the loops around it.
//
//	step      a step with the full name and "attempts". It asks for that name, and saves the answer. Mix in the value.
//	          With "queue", it first does what send does. With "slow", nothing interrupts its request, and it
//	          returns or fails only after it was told to end
//	wait      wait under "name" for 0 seconds
//	signal    ask for the full name, wait for the signal "name", and mix it in. With "timeout", only wait for 0 seconds.
//	          With "names", wait for any of them as often as "times" says, and mix in each name's index and value
//	message   wait for the signal "message" for 0 seconds, and mix in the third word of its text
//	send      send "body", or else "NAME FULL_NAME STATE", to "queue" with "key" and "if_exists". With "do", the
//	          body is that of a child
//	stop      ask for the full name, at which the service stops the job
//	restart   ask for the full name, and restart with "NAME.r program STATE SOCKET"
//	if        run "do" if STATE is even, and otherwise "else"
//	loop      run "do" as often as "times" says
//	try       run "do". After a failure, run "else" with the STATE from before, and the cause mixed in: 2 plus
//	          the length of the reason for a stop, 1 for a child with the reason "timeout", and otherwise 0
//	parallel  run the "do" of all elements of "do" concurrently, wait for all, and mix in their last STATEs
//	call      call "queue" with the child "NAME/FULL_NAME program STATE SOCKET" for each element of "do", rotated by the
//	          number of earlier runs. Mix in the results in the order of "do". With "errors", a failed child gives 0
//
// "seconds" is the timeout of a step or call. No stop ends a wait or call with "unstoppable".
//
// TestSystemRandomPrograms runs 1,000 programs for each kind. To run others, add -seed FIRST and -programs COUNT.
//
// # Running the cases
//
// The libraries must be installed first, with "check.sh install" in sdk/python, sdk/typescript and sdk/java. To test only some kinds, add
// -args -kinds python,asyncio. To see which cases another program "fastqueue" fails with --exec, add -exec-program PATH.
package contract
