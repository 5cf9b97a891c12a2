package httpd

import "testing"

// newDeadMailbox returns a job that has read one send, has died of the second, and has a third.
func newDeadMailbox(t *testing.T) *checkout {
	t.Helper()
	c := newCheckout(t)
	for _, body := range []string{"read", "unreadable", "later"} {
		c.shows(c.work("SendMessage", unique(body, "signal")), `{"Duplicate":true}`)
	}
	c.returnAs("ready", `"Wait":{"Kind":"signal","Name":"message"}`)
	c.receive()
	c.returnAs("dead", `"Dead":true,"Error":"e","FailedStep":"message","FailedSignal":2,"UnreadSignals":[3]`)
	return c
}

func TestRetryKeepsTheUnreadableSignal(t *testing.T) {
	c := newDeadMailbox(t)
	c.shows(c.byID("ReturnMessage", `"Redo":["message"]`), `{"Warnings":null}`)
	c.showsJob(c.receive(), `"Steps":[{"Value":"read"},{"Voided":"..."},{"Value":"later"}]`)

	c = newDeadMailbox(t)
	c.shows(c.byID("ReturnMessage"), `{"Warnings":null}`)
	c.showsJob(c.receive(), `"Steps":[{"Value":"read"},{"Value":"unreadable","Voided":null},{"Value":"later"}]`)
}

func TestCancelCanKeepUnreadSends(t *testing.T) {
	c := newDeadMailbox(t)
	c.shows(c.byID("DeleteMessage"), `{"Warnings":[{"Code":"sends_dropped","Names":["2"]}]}`)
	c.expectStored("q", 0)

	c = newDeadMailbox(t)
	c.shows(c.byID("DeleteMessage", `"KeepSignals":true`), `{"Warnings":null}`)
	c.showsJob(c.receive(), `"Body":"unreadable","Steps":[{"Value":"later"}]`)
}

func TestRedoOfASuccessfulCall(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"invoices"}`)
	render := func(price string) {
		c.returnAs("delayed", `"Wait":{`+callOf("invoices", `{"MessageBody":"`+price+`"}`)+`}`)
		child := c.showsJob(c.action("invoices", "ReceiveMessage", `"Worker":"w"`), `"Body":"`+price+`"`)
		c.finishJob("invoices", handle(t, child), price)
		c.showsJob(c.receive(), `"Steps":[{"Kind":"call"},{"Kind":"child","Value":"`+price+`"}]`)
	}
	render("1000")
	c.returnAs("dead", `"Dead":true`)
	c.rejectsWith(c.byID("ReturnMessage", `"Redo":["c"]`), 400, "invalid_step", "--redo-call")
	c.rejectsWith(c.byID("ReturnMessage", `"RedoCalls":["d"]`), 400, "invalid_step", `no call "d"`)
	c.shows(c.byID("ReturnMessage", `"RedoCalls":["c"]`), `{"State":"ready"}`)
	c.receive()
	render("100")
}

func TestStopRecordsAllNamesOfItsWait(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"yes","OtherNames":["no"],"Stoppable":true}`)
	c.shows(c.byID("StopMessage"), `{"Warnings":null}`)
	c.showsJob(c.receive(), `"Steps":[{"Kind":"stop","Name":"yes","OtherNames":["no"]}]`)
	c.shows(c.byID("StopMessage"), `{"Warnings":[{"Code":"already_stopped","Names":["yes"]}]}`)
}

func TestSignalWarnsOfAWaitingReplacement(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"approval"}`)
	newer := c.sendUnique("y", "replace")
	c.shows(c.work("SignalMessage", `"MessageDeduplicationId":"k","Name":"approval"`),
		`{"MessageId":"`+c.id+`","Warnings":[{"Code":"key_has_two_jobs","Names":["`+newer+`"]}]}`)
}

func TestInvalidRepairsChangeNothing(t *testing.T) {
	c := newCheckout(t)
	tooMany := `"Redo":["a"],"RedoCalls":[` + numbers(1, 100, `"c#"`) + `]`
	for fields, detail := range map[string]string{
		`"UnreadSignals":[]`:             "only with ReceiptHandle",
		`"KeepSignals":true,"Dead":true`: "retry a dead job",
		`"RedoCalls":[""]`:               "RedoCalls[0] must",
		tooMany:                          "at most 100 names",
	} {
		c.rejectsWith(c.byID("ReturnMessage", fields), 400, "invalid", detail)
	}
	c.rejectsWith(c.byReceipt("ReturnMessage", `"RedoCalls":["c"]`), 400, "invalid", "retry a dead job")
	c.rejectsWith(c.byID("DeleteMessage", `"KeepSignals":true,"Send":[{"Queue":"refunds","MessageBody":"x"}]`),
		400, "invalid", "not be given with Send")
	c.is(`"State":"leased"`, 0)
}
