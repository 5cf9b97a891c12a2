package apierror

import (
	"fmt"
	"net/http"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// Error codes of the HTTP API. The packages auth, cluster and fsm have others.
const (
	CodeInvalidJSON          = "invalid_json"
	CodeRegistrationClosed   = "registration_closed"
	CodeBodyTooLarge         = "body_too_large"
	CodeBodyUnreadable       = "body_unreadable"
	CodeUnsupportedEncoding  = "unsupported_encoding"
	CodeNotFound             = "not_found"
	CodeMethodNotAllowed     = "method_not_allowed"
	CodeForeignPage          = "foreign_page"
	CodeHTTPSRequired        = "https_required"
	CodeCertificateRequired  = "certificate_required"
	CodeNoWebSocket          = "websocket_required"
	CodeMove                 = "move"
	CodeTooManySubscriptions = "limit_reached.subscriptions"
	CodeChildrenBlocked      = "queue_full.children"
	CodeChildrenNoQueue      = "queue_not_found.children"
	CodeNoJobToStop          = "message_not_found.stop"
	CodeNoJobToSignal        = "message_not_found.signal"
	CodeStrandsJobs          = "confirmation_needed.rename"
	CodeNoJobToWaitFor       = "message_not_found.wait"
)

// explanation is what a client reads about an error code.
type explanation struct {
	Status int
	Text   string // with the values of the error in braces
}

// Explanations has every error code. The texts of queue_not_found and queue_exists belong to the original API.
var Explanations = map[string]explanation{
	errcode.Invalid: {http.StatusBadRequest, "A field or a parameter is missing or invalid."},
	errcode.DeadLetterCircle: {http.StatusBadRequest, "dead_letter_queue must not lead back to the same queue, not even through other queues. " +
		"Dead letters can pass through at most 100 queues."},
	errcode.TemporaryLetters: {http.StatusBadRequest, "dead_letter_queue must not be the temporary queue {name}, because dead letters would be deleted with it. " +
		"Use a queue without delete_when_idle."},
	errcode.OtherOrigin: {http.StatusBadRequest, "Dead jobs cannot go to the queue {name}, because a self-registered user has created only one of the two queues. " +
		"Choose another queue, or let the same user create both."},
	errcode.RegisteredQueue: {http.StatusBadRequest, "A self-registered user has created the queue {name}, so everybody who registers can read and change it. " +
		"Delete the queue, and create it again, or choose another name. To share it on purpose, give the caller the right \"manage @registered\" as well."},
	errcode.OnlyFIFO: {http.StatusBadRequest, "deduplicate_content and deduplicate_per_group must be false, because the queue is not a FIFO queue. " +
		"Only a new queue can become one, with fifo true."},
	errcode.KeyWithoutGroup:   {http.StatusBadRequest, "MessageGroupId must be given with MessageDeduplicationId, because the keys of this queue belong to groups."},
	errcode.GroupMissing:      {http.StatusBadRequest, "The queue is a FIFO queue, so each message needs a MessageGroupId."},
	errcode.IfExistsNeedsKey:  {http.StatusBadRequest, "IfExists compares the keys of jobs, but this message has none. Give it a MessageDeduplicationId."},
	errcode.ReplaceInFIFO:     {http.StatusBadRequest, "The queue is a FIFO queue, so IfExists can only be ignore, once or signal: a replacement would change the order of a group."},
	errcode.NeverFits:         {http.StatusBadRequest, "The queue {name} can never take these follow-up jobs, because they are more than {limit}, which is twice its max_length. Raise max_length."},
	errcode.NotInFIFO:         {http.StatusBadRequest, "The queue is a FIFO queue, so its messages cannot have Priority, DelaySeconds or ReadyAt. Use the delay of the queue, or another queue."},
	errcode.OtherOrder:        {http.StatusBadRequest, "Messages cannot move to the queue {name}, because only one of the two queues is a FIFO queue."},
	errcode.MessageTooLong:    {http.StatusBadRequest, "The message has {count} bytes, and max_message_bytes of the queue is {limit}. Send a shorter message, or raise max_message_bytes."},
	errcode.QueueDelayTooLong: {http.StatusBadRequest, "delay must be shorter than retention. The queue would have a delay of {count} and a retention of {limit} seconds."},
	errcode.FIFOWaitTooLong:   {http.StatusBadRequest, "The message would wait {count} seconds for older ones, but the retention of the queue is {limit}. Raise the retention, or retry later."},
	errcode.KeyMissing:        {http.StatusBadRequest, "Each message needs a MessageDeduplicationId."},
	errcode.KeyHasOwner:       {http.StatusBadRequest, "This API key has the rights of its owner. Change those, or create a key with its own rights."},
	errcode.DelayTooLong:      {http.StatusBadRequest, "DelaySeconds or the seconds until ReadyAt must be less than {limit}, the retention of the queue; this is {count}. The message would expire before it is ready."},
	errcode.NotKept:           {http.StatusBadRequest, "Nobody can wait for this job, because it is not kept after its end. Send jobs with KeepSeconds, or set keep_finished of the queue."},
	errcode.IsTopic:           {http.StatusBadRequest, "{name} is a topic, so it stores no messages and only takes sends. Use a queue that subscribes to it with the setting topics."},
	errcode.NotATopic:         {http.StatusBadRequest, "{name} is a queue and not a topic. Only a new queue can become one, with topic true."},
	errcode.TopicSetting:      {http.StatusBadRequest, "A topic stores no messages, so {name} would have no effect. Set it on the queues that subscribe."},
	errcode.TopicWindow:       {http.StatusBadRequest, "deduplication_window of a topic must be above 0, because it has no messages that could hold their keys."},
	errcode.NotInTopic:        {http.StatusBadRequest, "The queue is a topic, so its messages cannot have IfExists, KeepSeconds or Set, and nobody can wait for them. Each subscriber has its own keep_finished."},
	errcode.TopicOrder:        {http.StatusBadRequest, "The queue cannot subscribe to {name}, because only one of the two is FIFO."},
	errcode.CopyTooLate:       {http.StatusBadRequest, "The message would wait {count} seconds in the subscriber {name}, whose retention is {limit}. No subscriber got it."},
	errcode.CopyTooLong:       {http.StatusBadRequest, "The message has {count} bytes, and max_message_bytes of the subscriber {name} is {limit}. No subscriber got it."},
	errcode.CopiesTooLarge:    {http.StatusBadRequest, "The copies for all subscribers would have {count} bytes, and the limit is {limit}. Each counts for at least 1,024. Send less, or use fewer subscribers."},
	CodeInvalidJSON:           {http.StatusBadRequest, "The body must be one valid JSON object."},
	CodeBodyUnreadable:        {http.StatusBadRequest, "The body did not arrive completely. Send the request again."},

	errcode.Unauthenticated:     {http.StatusUnauthorized, "The access token is no longer valid. Log in again."},
	errcode.APIKeyInvalid:       {http.StatusUnauthorized, "The API key does not exist, or it has expired. Ask an admin for another one."},
	auth.CodeTokenExpired:       {http.StatusUnauthorized, "The access token has expired. Refresh it or log in again."},
	auth.CodeInvalidCredentials: {http.StatusUnauthorized, "Wrong username or password."},
	errcode.UserChanged:         {http.StatusUnauthorized, "The user was changed or deleted during this request. Retry with the current password."},
	errcode.RefreshInvalid:      {http.StatusUnauthorized, "The refresh token is no longer valid. Log in again."},
	errcode.RefreshReused:       {http.StatusUnauthorized, "The refresh token was used before, so all tokens of this login were revoked. Log in again."},
	errcode.Forbidden: {http.StatusForbidden, "You need the right \"{name}\". Admins grant it to users with \"fastqueue auth rights\", and to API keys with \"fastqueue auth api-key update\". " +
		"GET /v1/auth/me shows your rights."},
	CodeRegistrationClosed: {http.StatusForbidden, "Registration is closed, so only admins create users. Ask an admin."},
	CodeForeignPage:        {http.StatusForbidden, "A web page of another origin sent this request. Nodes accept writes only from programs and from their own pages."},

	CodeHTTPSRequired: {http.StatusForbidden, "The request was not encrypted, so it was not processed. Use https:// in the address of the node. " +
		"If the request contained a password or an API key, replace it."},
	CodeCertificateRequired: {http.StatusForbidden, "This node accepts requests of other machines only with a client certificate. Send one, or ask the operator of the node for one."},

	errcode.TopicNotFound:   {http.StatusNotFound, "The topic {name} does not exist. Create it first, with topic true."},
	errcode.QueueNotFound:   {http.StatusNotFound, "Queue not found."},
	errcode.TargetNotFound:  {http.StatusNotFound, "The message was not moved, because there is no queue {name}. Create it, or choose another one."},
	errcode.NoSource:        {http.StatusNotFound, "The message was not moved, because it did not die in a queue that still exists. Name a queue."},
	errcode.MessageNotFound: {http.StatusNotFound, "Message not found. It was already deleted, or it belongs to another queue."},
	errcode.JobDone:         {http.StatusNotFound, "The job is done" + onlyKept},
	errcode.JobCancelled:    {http.StatusNotFound, "The job is cancelled" + onlyKept},
	errcode.JobExpired:      {http.StatusNotFound, "The job has expired" + onlyKept},
	errcode.KeyNotTaken: {http.StatusNotFound, "No message has this MessageDeduplicationId now. Its job has ended or moved, or was never sent. " +
		"With Ended (--ended in commands), a key also finds a dead or kept job."},
	errcode.ReceiptInvalid: {http.StatusNotFound, fmt.Sprintf("This cluster has not created this ReceiptHandle. "+
		"Use the one from the response to ReceiveMessage, which has %d characters.", jobid.ReceiptHandleBytes)},
	errcode.ReceiptSuperseded:  {http.StatusNotFound, "The message was received again or returned by its ID. Use the newest receipt handle."},
	errcode.UserNotFound:       {http.StatusNotFound, "There is no user with this name."},
	errcode.APIKeyNotFound:     {http.StatusNotFound, "There is no API key with this ID."},
	errcode.JoinTokenNotFound:  {http.StatusNotFound, "There is no join token with this ID."},
	cluster.CodeMemberNotFound: {http.StatusNotFound, "There is no member with this name. GET /v1/cluster lists the members."},
	cluster.CodeNoSuchMember:   {http.StatusNotFound, "There is no member {name}. The members are: {others}."},
	errcode.ScheduleNoQueue: {http.StatusNotFound, "The schedule cannot send its message, because there is no queue {name}. Create it, or choose another one. " +
		"If the queue was created again, and only one of its creators was self-registered, save the schedule again."},
	errcode.IssuerNotFound:     {http.StatusNotFound, "There is no trusted issuer with this name. GET /v1/auth/issuers lists them."},
	errcode.QuotaNotFound:      {http.StatusNotFound, "There is no quota with exactly this prefix. GET /v1/quotas lists the quotas."},
	errcode.NoRule:             {http.StatusUnauthorized, "The trusted issuer or the rule that admitted this token was removed, or the login was revoked."},
	auth.CodeIssuerUnavailable: {http.StatusServiceUnavailable, "This node cannot get the key of the token from its issuer now. Its log has the reason. Retry later."},
	errcode.ScheduleNotFound:   {http.StatusNotFound, "There is no schedule with this name. GET /v1/schedules lists the schedules."},
	errcode.SetNotFound:        {http.StatusNotFound, "There is no set with this name. Create it first. GET /v1/sets lists the sets."},
	errcode.SetNoQueue:         {http.StatusNotFound, "The set needs the queue {name}, which does not exist. Create the queue."},
	errcode.TaskNotFound:       {http.StatusNotFound, "There is no task with this ID. GET /v1/tasks lists the tasks."},
	CodeNotFound:               {http.StatusNotFound, "There is nothing at this path."},
	CodeMethodNotAllowed:       {http.StatusMethodNotAllowed, "This path does not accept this method."},

	errcode.QueueNotEmpty:      {http.StatusConflict, "The queue was not deleted, because it is not empty. Its message_count is {count}."},
	errcode.HasSubscribers:     {http.StatusConflict, "The topic has {count} subscribers. End their subscriptions first, with remove_subscribers or their setting topics."},
	errcode.HasSchedules:       {http.StatusConflict, "The queue was not deleted, because it has {count} customer schedules. Delete them first, or delete the queue without a condition."},
	errcode.QueueInUse:         {http.StatusConflict, "The queue was not deleted, because another queue, a schedule, a set or a task sends to it. Its field needed_by counts them."},
	errcode.QueueExists:        {http.StatusConflict, "Queue with the given name already exists."},
	errcode.KeyReused:          {http.StatusConflict, "The Idempotency-Key was used for another request to this queue. Use a new key for each request."},
	errcode.MessageNotLeased:   {http.StatusConflict, "The message was returned or is dead, so its lease cannot be renewed. Receive the message again."},
	errcode.LeaseExpired:       {http.StatusConflict, "The lease has expired, and in a FIFO queue this receipt is then no longer valid. Receive the message again."},
	errcode.KeyTaken:           {http.StatusConflict, "The message was not returned, because the message {name} has taken its MessageDeduplicationId. Wait until that one is done, or delete one of them."},
	errcode.TaskRunning:        {http.StatusConflict, "The queue has a task that has not ended. Wait for it, or cancel it. GET /v1/tasks lists the tasks."},
	errcode.TaskEnded:          {http.StatusConflict, "The task has ended, so it cannot be changed. Start another one."},
	errcode.ScheduleExists:     {http.StatusConflict, "A schedule with this name already exists. Update it, or choose another name."},
	errcode.ScheduleChanged:    {http.StatusConflict, "Another request has changed the schedule at the same time. Retry the request."},
	errcode.SettingsChanged:    {http.StatusConflict, "Another request has changed these settings since they were read. Read them again, and repeat your change."},
	errcode.RecordTooLong:      {http.StatusConflict, "The deploy_record of the queue would have {count} entries or bytes, and the limit is {limit}. Remove those of deleted schedules with remove_tags."},
	errcode.SetExists:          {http.StatusConflict, "A set with this name already exists. Delete it, or choose another name."},
	errcode.SetSealed:          {http.StatusConflict, "The set is sealed, so only follow-up jobs and children of its members can join it. Use another set."},
	errcode.SetExpired:         {http.StatusConflict, "The set has expired, because it got neither a member nor its seal for a day. Use another set."},
	errcode.TooManySets:        {http.StatusConflict, "The cluster has {count} sets that have not ended, and the limit is {limit}. Seal or delete a set first."},
	errcode.TooManySetsOfJob:   {http.StatusConflict, "{count} sets have joined the job with this MessageDeduplicationId, and the limit is {limit}. Send again when that job has finished, or use another key."},
	errcode.TooManyOwnSets:     {http.StatusConflict, "You have {count} sets that have not ended, and the limit for one caller is {limit}. Seal or delete one of them first."},
	errcode.TooManyWaits:       {http.StatusConflict, "{count} callers are waiting for jobs and sets, and the limit is {limit}. Retry later, or ask without waiting."},
	errcode.TooManyIssuers:     {http.StatusConflict, "The cluster has {count} trusted issuers, and the limit is {limit}. Delete one first."},
	errcode.TooManyQuotas:      {http.StatusConflict, "The cluster has {count} quotas, and the limit is {limit}. Delete a quota first."},
	errcode.TooManyObjects:     {http.StatusConflict, `The quota "{quota}" counts queues, schedules and open sets. It has {count}, and its max_objects is {limit}. Delete some, or ask an admin to raise the quota.`},
	errcode.TooManySchedules:   {http.StatusConflict, "The cluster has {count} schedules, and the limit is {limit}. Delete a schedule first."},
	errcode.MaxSchedules:       {http.StatusConflict, "The queue {name} has {count} customer schedules, and its max_schedules is {limit}. Raise max_schedules, or delete a schedule."},
	errcode.ScheduleBytes:      {http.StatusConflict, `The customer schedules under the quota "{quota}" would have {count} bytes, and the limit is {limit}, which is half of its max_bytes. Delete some, or ask an admin to raise the quota.`},
	errcode.TooManyTasks:       {http.StatusConflict, "The cluster has {count} tasks that have not ended, and the limit is {limit}. Cancel a task first."},
	errcode.UserExists:         {http.StatusConflict, "A user with this name already exists. Choose another name."},
	errcode.LastAdmin:          {http.StatusConflict, "This is the last admin. Give another user the right admin first."},
	errcode.TooManyUsers:       {http.StatusConflict, "The cluster has {count} users, and the limit is {limit}. Delete a user first."},
	errcode.TooManyAPIKeys:     {http.StatusConflict, "The cluster has {count} API keys, and the limit is {limit}. Delete a key first."},
	errcode.TooManyJoinTokens:  {http.StatusConflict, "The cluster has {count} join tokens, and the limit is {limit}. Revoke a token first."},
	errcode.TooManyQueues:      {http.StatusConflict, "The cluster has {count} queues, and the limit is {limit}. Delete a queue first."},
	errcode.TooManyTopics:      {http.StatusConflict, "The queue would subscribe to {count} topics, and the limit is {limit}."},
	errcode.TooManySubscribers: {http.StatusConflict, "The topic {name} has {count} subscribers, and the limit is {limit}. End a subscription, or use several topics."},
	errcode.TooManyTags:        {http.StatusConflict, "The queue would have {count} tags, and the limit is {limit}. Remove other tags first."},
	errcode.TagsTooLong:        {http.StatusConflict, "The names and values of the tags would have {count} bytes together, and the limit is {limit}. Use shorter ones."},
	errcode.AttributesTooLong:  {http.StatusConflict, "sqs_attributes would have {count} bytes, and the limit is {limit}. Use shorter values."},
	errcode.TooManyLongPolls:   {http.StatusConflict, "{count} receives are waiting for messages, and the limit is {limit}. Receive with WaitTimeSeconds 0, or use fewer workers."},
	errcode.SessionExpired:     {http.StatusConflict, "The Time of the operation is not within ten minutes of the time of the cluster, so it cannot be applied or repeated."},
	errcode.SessionsFull:       {http.StatusConflict, "The cluster has reached its limit for the sessions of streams. Use plain requests, or retry later."},
	errcode.NumberTooHigh:      {http.StatusConflict, "The Number is {count} above LowestOpen, and must be less than {limit} above it. Wait for the results of older operations."},
	errcode.NumberClosed:       {http.StatusBadRequest, "The Number is below the LowestOpen of this or an earlier frame. Give each write of a session a new number."},
	errcode.OutOfOrder:         {http.StatusConflict, "A later send of this session is already stored in the same group of a FIFO queue, so this one was not."},
	CodeTooManySubscriptions:   {http.StatusConflict, "A stream can have at most {limit} subscriptions. Open another stream."},
	CodeNoWebSocket:            {http.StatusUpgradeRequired, "This path needs the upgrade to a WebSocket. If the client has asked for it, a proxy has removed the header Upgrade."},
	CodeMove:                   {http.StatusServiceUnavailable, "This node wants its clients to connect again, to any node."},
	errcode.UpgradeUnfinished:  {http.StatusConflict, "Some nodes run an older version that does not know this request. Install the same version on all nodes."},
	cluster.CodeNoTestClock:    {http.StatusConflict, "The clock advances only in a cluster of one node with --test-clock. Start such a node for your test."},
	cluster.CodeAdvanceTimeout: {http.StatusConflict, "The workers have not finished in time. Raise the timeout."},
	cluster.CodeMajorityAtRisk: {http.StatusConflict, "This change could leave the cluster without a majority."},
	cluster.CodeOnlyVoter:      {http.StatusConflict, "{name} is the only voter, and a cluster needs one. Add another node first, or stop this one to end the cluster."},
	cluster.CodeVotersDown:     {http.StatusConflict, "Without {name}, the cluster needs {limit} voters, and only {count} would be up. Start these first: {others}."},
	cluster.CodeNoOtherVoter:   {http.StatusConflict, "No other voter can become the leader. Start one or add a node."},
	cluster.CodeTargetNotVoter: {http.StatusConflict, "{name} is not a voter yet, so it cannot lead. Wait until it has caught up, or choose another member."},
	cluster.CodeTargetStandby:  {http.StatusConflict, "{name} is a standby, so it never leads. Choose a voter. To move the cluster to its site, follow docs/standby.md."},
	cluster.CodeTargetDown:     {http.StatusConflict, "{name} does not respond, so it cannot lead. Start it, or choose another member."},
	cluster.CodeTargetStopping: {http.StatusConflict, "{name} is stopping, so it cannot lead. Choose another member."},
	cluster.CodeTargetDamaged:  {http.StatusConflict, "{name} has a damaged file, and would exit when it reads that file. Choose another member."},
	cluster.CodeTargetDiskLow:  {http.StatusConflict, "The disk of {name} is low: {count} MiB are free, and its reserve is {limit} MiB. Free some space, or choose another member."},

	errcode.StepNameTaken: {http.StatusBadRequest, "The job already has a step or a call with this name. Give each one its own name."},
	errcode.TooManySteps: {http.StatusBadRequest, "The job would have {count} entries for steps, waits and children, and the limit is {limit}. " +
		"Continue a long loop in a follow-up job, or restart the job. For a large fan-out, give each child several items, or use a set."},
	errcode.StepsTooLarge: {http.StatusBadRequest, "The entries of the job would have {count} bytes, and the limit is {limit}. " +
		"Store large values elsewhere, and save their addresses."},
	errcode.OtherItems: {http.StatusBadRequest, "The call has {count} items, but had {limit} before the retry. " +
		"Compute the items in a step, so that each run has the same ones. A list of another length needs a new job."},
	errcode.ChildInOwnGroup: {http.StatusBadRequest, "The child is in the FIFO group of its parent, so each would wait for the other. " +
		"Use another group or queue."},
	errcode.ChildrenNeverFit: {http.StatusBadRequest, "The queue {name} can never take these {count} children, because it holds at most {limit} jobs, " +
		"which is twice its max_length. Raise max_length."},
	errcode.OwnQueueFull: {http.StatusBadRequest, "With these children, the job's own queue {name} would have {count} messages, and the limit is " +
		"{limit}, which is 1,000 times its max_length. Check that the recursion ends, or raise max_length."},
	CodeChildrenNoQueue: {http.StatusNotFound, "No child was sent, because there is no queue {name}. Create it, or choose another one."},
	CodeChildrenBlocked: {http.StatusTooManyRequests, "No child was sent, because the queue {name} has {count} messages, and children can fill it " +
		"to {limit}, which is twice its max_length. Receive and delete messages there, or raise max_length."},
	CodeNoJobToSignal: {http.StatusNotFound, "The signal was not stored, because the queue has no unfinished job with this ID or key. " +
		"The job has ended or moved, or was not sent yet."},
	errcode.TooManySignals: {http.StatusConflict, "The job would have {count} signals, and the limit is {limit}. Send further signals to another job."},
	errcode.SignalsTooLarge: {http.StatusConflict, "The signals of the job would have {count} bytes, and the limit is {limit}. " +
		"Store large values elsewhere, and send their addresses."},
	errcode.JobWaits: {http.StatusConflict, "The job waits for a time or a signal, and a task does not end a wait. Return the job by its ID or key."},
	errcode.HasChildren: {http.StatusConflict, "The job waits for {count} of its children, so it cannot be returned or moved. " +
		"Wait for them, or cancel them or the job."},
	errcode.HasParent: {http.StatusConflict, "The job is a child, and its parent {name} already knows that it has failed. " +
		"Retry the parent, which sends its failed children again. To correct the child's payload, edit the parent. " +
		"Or edit the child with --redo and the name of the parent's call, and retry the parent when the child is done."},
	CodeNoJobToWaitFor: {http.StatusNotFound, "Message not found. It was already deleted, or it belongs to another queue. " +
		"The job may have run: a result is deleted after its keep time, or earlier because of max_finished, a quota or low disk space."},
	CodeNoJobToStop: {http.StatusNotFound, "Nothing was stopped, because the queue has no unfinished job with this ID or key. " +
		"The job has ended or moved, or was not sent yet."},
	errcode.NotStoppable: {http.StatusBadRequest, "Wait.Stoppable needs a job that was received with the header FastQueue-Features: tries, " +
		"because only such workers get a stopped job."},
	errcode.RestartOfLetter: {http.StatusBadRequest, "A dead letter cannot restart, because a retry in its source needs its payload and its steps. " +
		"Send a follow-up job instead."},
	errcode.SignalsUnreported: {http.StatusBadRequest, "The job has got sends as signals, so its delete or restart needs UnreadSignals, even if that is empty."},
	errcode.SignalsFull: {http.StatusTooManyRequests, "The job {name} has this key, and has no room for more signals. Retry later. " +
		"Signals that it has read count until it restarts or ends."},
	errcode.SignalTooLong: {http.StatusBadRequest, "The body has {count} bytes. With IfExists signal, the limit is that of a signal, {limit}. " +
		"Store it elsewhere, and send its address."},
	errcode.OnDeadConflict: {http.StatusBadRequest, "A queue cannot have both on_dead and dead_letter_queue. Set one of them to an empty name."},
	errcode.OnDeadTarget: {http.StatusBadRequest, "on_dead cannot be {name}. It must not lead back to this queue in a cycle, and must be neither " +
		"a topic nor temporary. It can be a FIFO queue only if this queue is one, too."},
	errcode.ParentFinished: {http.StatusConflict, "The job is a child whose parent has finished, and may have compensated for its failure. " +
		`To run it anyway, retry it with --redo "{name}", or with the name of one of its steps.`},
	errcode.ChildLost: {http.StatusBadRequest, "The child for item {count} would repeat its saved steps, because it is gone or a dead-letter " +
		`worker has received it. To let it begin again, retry the job that makes the call "{name}" with --redo "{name}".`},
	errcode.NothingToRedo: {http.StatusBadRequest, `The job has no step "{name}", and no failed call or timed-out wait of this name. ` +
		"Nothing was changed. Peek at the job to see its steps. A successful call needs --redo-call."},
	errcode.NoCallToRedo: {http.StatusBadRequest, `The job has no call "{name}". Nothing was changed. Peek at the job to see its calls.`},
	errcode.RedoOfOptions: {http.StatusBadRequest, `"{name}" has on_rollback or commit, so it cannot repeat what has succeeded. ` +
		"Nothing was changed. Retry the job without that name."},
	errcode.AfterCommit: {http.StatusBadRequest, `The commit "{name}" has begun, so no further step or call can have on_rollback or commit. ` +
		"Move this one before the commit, or remove the option. " +
		"A renamed commit needs its old name, and a loop needs a restart after each commit."},
	errcode.CommitUnknown: {http.StatusBadRequest, "The step is the job's commit and may have taken effect, so its failure cannot be saved " +
		"without NoEffect. Return the job as dead instead."},
	errcode.RollbackOfLetter: {http.StatusBadRequest, "The handler of a dead letter cannot use on_rollback or commit. Send a follow-up job that does."},
	errcode.RollbackTarget:   {http.StatusBadRequest, "on_rollback cannot name {name}, because a topic or a temporary queue could drop the compensation."},
	errcode.NoRollbackQueue:  {http.StatusNotFound, "The queue {name} of on_rollback does not exist. Nothing was changed. Create that queue."},
	errcode.RollbackFull:     {http.StatusTooManyRequests, "The queue {name} has no room for the compensation. Retry later."},
	errcode.JobStopped:       {http.StatusConflict, "The job is stopped, so no step with on_rollback or commit can begin. Return the job with Stopped."},
	errcode.StopTooLate: {http.StatusConflict, `The job cannot be rolled back, because its commit "{name}" has begun or succeeded. ` +
		"Nothing was changed, and the job continues."},
	CodeStrandsJobs: {http.StatusConflict, "The sync would rename a job type with open jobs, a topic or a limiter. Keep the old name, or use prune."},
	errcode.DeletesMessages: {http.StatusConflict, "The new settings of {name} would delete waiting messages: up to {count}. " +
		"To confirm, repeat the update with delete_up_to, or make it once with \"fastqueue queue update {name} --delete-up-to {count}\" and the settings."},
	errcode.NeedsForce: {http.StatusConflict, "The queue may hold compensations, which would never run, or once keys, whose jobs a repeated send would run again. " +
		"Stop the jobs that hold compensations, and let the sent ones finish. To delete everything, use force=true (--force in commands)."},
	errcode.CompensationsHeld: {http.StatusConflict, "The job holds compensations or is in its commit. Nothing was changed. " +
		"Stop it to roll it back, or cancel it with force to drop its compensations."},
	errcode.IsCompensation: {http.StatusConflict, "The job is a compensation, such as a refund, which a stop could cancel. Let it finish, or use force."},
	errcode.ServesSaga:     {http.StatusConflict, "The job works for a workflow with compensations or a commit. Let it finish, or stop that workflow."},
	errcode.JobCommitted:   {http.StatusConflict, "The job is a compensation whose job has committed. To undo its step anyway, use force. Otherwise delete it."},
	errcode.StillCommits: {http.StatusConflict, `The commit "{name}" can still take effect, because the job is not dead. Nothing was changed. ` +
		"Wait for the job's end, or make it dead first. Then make sure that the commit had no effect."},
	errcode.NotDead: {http.StatusConflict, "Only a dead job can redo a step, or a dead letter that neither runs nor waits. " +
		"Nothing was changed. Wait for the job's end, or make it dead first."},
	errcode.JobChanged: {http.StatusConflict, "The job has moved on since you looked at it, and is {name} now. " +
		"Nothing was changed. Look at it again."},
	errcode.NotFailed: {http.StatusConflict, "A retry takes only a dead job, a dead letter or a job in its retry delay, and this job is {name}. " +
		`Nothing was changed. "fastqueue return" with its ID starts it now, takes it from its worker, or makes its wait time out.`},
	errcode.EditOfRunning: {http.StatusConflict, "The body cannot change while a worker has the job. Nothing was changed. " +
		"Wait until the attempt has ended, or make the job dead first."},
	errcode.EditOfWaiting: {http.StatusConflict, "The job waits for a time, a signal or other jobs, and a retry would end that wait. " +
		"Nothing was changed. Edit the job after its wait, or make it dead first."},
	errcode.EditOfStopped: {http.StatusConflict, "The job is stopped and will roll back, so a new body would never run. " +
		"Nothing was changed. Send a new job."},
	errcode.NotFinished: {http.StatusConflict, "Only a finished job can be rerun, and this one can still run. Nothing was changed. Retry it instead."},
	errcode.KeyHasNewerJob: {http.StatusConflict, "The job was not rerun, because the job {name} has the same MessageDeduplicationId, " +
		"and is newer or still open. Retry or rerun that job instead."},
	errcode.AlreadyRerun: {http.StatusConflict, "The job was not rerun, because it already has a rerun, the job {name}. " +
		"Retry or rerun that job instead."},
	errcode.InputLost: {http.StatusConflict, "The job was not rerun, because its body is only a part of its input: it has restarted " +
		"with another body, or has collected other sends as signals. Send a new job with the whole input."},
	errcode.KeyHasRival: {http.StatusConflict, "The job was not retried, because the job {name} has the same MessageDeduplicationId, " +
		"and is open, done, or dead with a newer payload. Delete the job that you tried to retry, or use force if its work must run, too."},
	errcode.KeyHasTwoJobs: {http.StatusConflict, "The signal was not sent, because its key names the running job {others} and its " +
		"replacement {name}, and either could get it. Signal one of them by its ID, or try again when the running job waits or has ended."},
	errcode.KeyIsShared: {http.StatusConflict, "Nothing was deleted or sent, because the open job {name} has the same MessageDeduplicationId. " +
		"With Send, name one job by its MessageId."},
	errcode.KeyIsReserved: {http.StatusConflict, "The job was not rerun, because its compensations have not finished. Try again after them."},

	errcode.IsLimiter: {http.StatusBadRequest, "{name} is a limiter, so it neither takes nor delivers messages. " +
		"Use a queue that names it in the setting limited_by."},
	errcode.NotALimiter: {http.StatusBadRequest, "limited_by must name a limiter, but {name} is not one. " +
		"Create a limiter under another name, with limiter true."},
	errcode.LimiterSetting: {http.StatusBadRequest, "A limiter cannot have {name}. It has only max_leased, max_leased_per_group, " +
		"max_per_second, max_per_period, max_per_period_per_group, rate_period, paused and tags. Set everything else on its members."},
	errcode.TemporaryMember: {http.StatusBadRequest, "A temporary queue cannot have limited_by. Use a queue without delete_when_idle."},
	errcode.LimiterNotFound: {http.StatusNotFound, "The limiter {name} does not exist. Give its full name, such as chat.provider, " +
		"or in an App the declared limiter itself. If the name is right, its owner must create the limiter first."},
	errcode.HasMembers: {http.StatusConflict, "The limiter was not deleted, because queues still use it ({count}). " +
		`List them with "fastqueue queue show LIMITER", and set their limited_by to another limiter or to an empty name.`},
	errcode.StillReleasing: {http.StatusConflict, "The limiter was not deleted, because it is still releasing the groups " +
		"of a queue that has just left. That takes a moment, unless the cluster is paused. Resume a paused cluster, and try again."},
	errcode.TooManyMembers: {http.StatusConflict, "The limiter has {count} members, and the limit is {limit}. " +
		"Remove a member first, or divide the limits between two limiters."},

	CodeBodyTooLarge:         {http.StatusRequestEntityTooLarge, "The body is too large."},
	CodeUnsupportedEncoding:  {http.StatusUnsupportedMediaType, "The body must not be compressed. Send it without Content-Encoding."},
	errcode.QueueFull:        {http.StatusTooManyRequests, "The queue has {count} messages, and its max_length is {limit}. Receive and delete messages, or raise max_length."},
	errcode.TargetFull:       {http.StatusTooManyRequests, "The message was not moved, because the queue {name} has {count} messages, and its max_length is {limit}. Receive and delete messages there, or raise max_length."},
	errcode.SubscriberFull:   {http.StatusTooManyRequests, "The subscriber {name} has {count} messages, and its limit is {limit}. No subscriber got the message. Drain that queue, raise its max_length, or end its subscription."},
	errcode.TooManyCopies:    {http.StatusTooManyRequests, "Topics are storing too many copies at the moment. Retry later."},
	errcode.TooManyMoves:     {http.StatusTooManyRequests, "Too many messages are moving at the moment. Retry later."},
	auth.CodeBusy:            {http.StatusTooManyRequests, "Too many requests of this kind are waiting. Retry later."},
	auth.CodeTooManyAttempts: {http.StatusTooManyRequests, "Too many wrong passwords came from this address. Retry later."},

	cluster.CodeAdvanceRunning: {http.StatusTooManyRequests, "Another request is advancing the clock. Retry later, or give each test its own node."},
	cluster.CodeDamaged:        {http.StatusTooManyRequests, "This node has a damaged file, so nobody could restore its backup. Use another node, and see docs/operations.md#a-node-reports-a-damaged-file."},
	cluster.CodeBackupRunning:  {http.StatusTooManyRequests, "This node is writing another backup. Retry later or use another node."},

	cluster.CodeNoLeader:        {http.StatusServiceUnavailable, "No leader accepted the request ({reason}). A leader needs a majority of the voters. Retry later."},
	cluster.CodeNoLeaderToRead:  {http.StatusServiceUnavailable, "No leader accepted the request ({reason}). Retry later, or add ?consistency=stale to read without one."},
	cluster.CodeNodeRemoved:     {http.StatusServiceUnavailable, "This node was removed from the cluster. Use another node."},
	cluster.CodeStandby:         {http.StatusServiceUnavailable, "This node is a standby, so it serves no clients. Use a voter. If they are lost, follow docs/standby.md."},
	cluster.CodeOverloaded:      {http.StatusServiceUnavailable, "Too many requests are waiting for the leader. Send less at once and retry later."},
	cluster.CodeTimeout:         {http.StatusServiceUnavailable, "The cluster did not respond in time. Retry the request."},
	cluster.CodeOutcomeUnknown:  {http.StatusServiceUnavailable, "It is not known whether the request took effect ({reason}). Check before you repeat it."},
	cluster.CodeExpired:         {http.StatusServiceUnavailable, "The leader could not accept the command in time, and nothing was changed. Retry later, or send less at once."},
	cluster.CodeNotTransferred:  {http.StatusServiceUnavailable, "The leadership was not transferred to {name} ({reason}). Retry, or choose another member."},
	cluster.CodeTransferUnknown: {http.StatusServiceUnavailable, "It is not known whether {name} becomes the leader ({reason}). Check GET /v1/cluster before you retry."},
	cluster.CodeDiskLow: {http.StatusInsufficientStorage, "The disks of most nodes are almost full, so the cluster rejects new messages. " +
		"It also rejects other writes that need space. Retry later, after you purge a queue, or free or add disk space on the nodes that GET /v1/cluster lists as disk_low."},

	auth.CodeInternal: {http.StatusInternalServerError, "Internal error. Search the log of the node for this request ID."},
}

// onlyKept completes the sentence about a finished job.
const onlyKept = `, and the queue only keeps its record, so nothing has changed. To run it again, rerun it ("fastqueue rerun").`
