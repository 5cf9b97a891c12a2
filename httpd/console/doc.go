// Package console renders the web console at /console.
//
// Each page has a row in serve.go, a function that collects its data, and a file in templates. Pages read with the rights of the
// user. Without a leader, they read the state of this node.
//
// Each button is a row in action.go. Its first POST shows a dialog, and the second one sends requests to the v1 API inside this
// process. So the console can do nothing that the API cannot, and it shows each action as a curl command.
// edit.go keeps a form from undoing the changes of others.
//
// All pages work without static/console.js. The script fetches the same pages and changes only what differs.
//
// The package keeps nothing between requests, so any node can serve the next one.
package console
