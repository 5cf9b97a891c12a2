// Package load runs clients that use a cluster at random, and records their requests in a history.
//
//	queue       workers
//	load        send and receive, alone and in batches, with delays and long polls
//	short       do the same with leases of one second, which often expire, and try old receipts
//	mortal      do the same, and tasks return, move and delete some of the messages
//	letters     do the same as in load; dead and moved messages of mortal are here
//	fair        do the same as in load; messages have priorities, groups and deduplication keys
//	fifo        do the same as in short; each group is strictly in order
//	pushed      send, get pushed jobs, and often vanish while they hold some
//	backlog     keep hundreds of messages waiting, and delete them out of order
//	unique      send, receive and cancel unique jobs through all nodes at the same time
//	named       do the same, and peek by key, at jobs that outlast the deduplication window; some sends use ignore
//	replaced    replace and update jobs, while others finish them, fail or let their leases expire
//	rated-*     send more than the rate of some groups allows, and single messages in other groups
//	paused-*    let a job pause its queue or group, and keep sending and receiving
//	died-*      let a job die, and die again in a dead-letter queue with fresh attempts
//	repaired-*  correct the body of a dead job, finish it among others, and rerun them all
//	claimed-*   let two jobs that were sent without a key claim the same one
//	full-*      send follow-up jobs into a full queue, with and without Overflow
//	team-*      fill a quota, lower it, and drain the queue with a follow-up job
//	pipeline.*  pass growing jobs through three stages, which fill twice their quota and must drain
//	slots.*     share the leases of the limiter slots, one for each account, and send follow-up jobs to a full member
//	rate.*      share the rate of the limiter rate, and pause it or an account in it
//	limited-*   send and receive while another worker pauses and limits the queue
//	flooded-*   flood a queue with one group, and check that another group is served and that both keep their limit
//	purged-*    fill a queue and purge it
//	needed-*    delete a queue if it is unused, while and after another queue, a set or a schedule needs it
//	reused-*    delete a set and create it again, before an old member sends a follow-up job
//	timers-*    let sets send delayed messages while many delays expire, and purge or delete the queue
//	sqs-*       use a FIFO queue through the SQS API
//	expiring    send messages that nobody receives before the end
//	scheduled   do nothing; schedules send a message each minute
//	kept        send jobs and wait for them, report their progress, finish them with results and read these later
//	members     send members of sets and finish, cancel or give up on them, as in mortal-members; set-messages gets the ends
//	handled     send jobs and run them with client.Work, over connections that sometimes stall
//	flows       run jobs with steps and get killed; others signal, move (moved-flows), retry (dead-flows) and cancel them
//	parts       finish, fail, move or cancel the children of these jobs; those in *-parts can also be purged or expire
//	shop-*      retry orders whose children save a step and die: in place, after a move, as dead letters, or before a late success
//	sagas       send jobs with once, which send in steps, time out, restart, die or are stopped; saga-* get what they send
//	purchases   charge with OnRollback and ship with Commit, in steps or calls that fail or are stopped
//	inboxes     send with signal to jobs that read some messages, restart and end, or that die or are cancelled
//	builds      replace and interrupt jobs that write lines, and follow their output
//	labeled.*   send, finish, move and erase the jobs of orders, which are searched at the end; one queue has no index
//	digests.*   replace customer schedules that send each minute, and finish their jobs; one queue is often full
//	news        send to this topic: alone, in batches, repeatedly with a key, and as follow-up jobs of drafts
//	listener-*  subscribe to news, receive, unsubscribe, and empty and delete the queue; some are temporary or often full
//	temporary-* keep a temporary queue with receives, long polls, a lease or a stream without credit, or abandon it
//	handoff-*   send through one node and immediately receive through another; one worker for each queue
//	register-*  create, change, read and delete queues and users
//
// Some deletes send follow-up jobs to another queue. Some workers create API keys for the queue load, and revoke them while
// others use them. Another one ends logins and tries their tokens.
//
// Workers also form crowds, which share a client and call it at the same time. The client combines their calls into batches
// with up to hundreds of messages. Some of the calls are invalid, canceled or have old receipts, and must not harm the others.
//
// Two of five workers use only HTTP, two send their single writes on a stream, and one lets the client choose. Subscribers get
// pushed jobs from most of the shared queues.
//
// Several users share the work. Half of the clients retry until an election is over, and the others see every error.
package load
