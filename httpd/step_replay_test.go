package httpd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

const levelFeatures = editionFeatures + ", level"

func TestDeliveryShowsTheLevelOnRequest(t *testing.T) {
	c := newCheckout(t)
	for features, want := range map[string]any{levelFeatures: fsm.MaxLevel, "tries, level": fsm.MaxLevel, editionFeatures: "null"} {
		c.returnAs("ready", `"DelaySeconds":0`)
		c.features = features
		c.shows(c.receive(), fmt.Sprintf(`{"Level":%v}`, want))
	}
	c.features = levelFeatures
	c.shows(c.work("ReceiveMessage", `"Worker":"w"`), `{"Messages":[],"Level":null}`)
}

// A follower may not have applied the raise yet, when it passes on a delivery of the leader.
func TestLevelOfADeliveryComesFromTheLeader(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("ready", `"DelaySeconds":0`)
	c.use(upgradingNode{c.server.node.(*stateNode)})
	c.features = levelFeatures
	c.shows(c.receive(), fmt.Sprintf(`{"Level":%d}`, fsm.MaxLevel))
}

func TestRecordsKeepTheirReplayTimes(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"parcels"}`)
	c.shows(c.try(chargeTry+`,"ReplayMs":1000`), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"charge","ReplayMs":2000`), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"quick"`), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"slow","ReplayMs":4294967297`), `{}`)
	c.returnAs("delayed", `"DelaySeconds":1,"Wait":{"Kind":"sleep","Name":"nap","ReplayMs":3000}`)
	c.node.advance(2 * time.Second)
	c.receive()
	c.returnAs("delayed", `"Wait":{`+callOf("parcels", `{"MessageBody":"x"}`)+`,"ReplayMs":4000}`)
	c.finishJob("parcels", handle(t, c.action("parcels", "ReceiveMessage", `"Worker":"w"`)), "7")

	const want = `"Steps":[{"Kind":"compensation","ReplayMs":1000},{"ReplayMs":2000},{"Name":"quick","ReplayMs":null},{"ReplayMs":86400000},
		{"Kind":"sleep","ReplayMs":3000},{"Kind":"call","ReplayMs":4000},{"Kind":"child"}]`
	c.is(want, 0)
	c.showsJob(c.receive(), want)
}

func TestRecordsKeepTheMarkParallel(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"parcels"}`)
	c.shows(c.saveStep(c.receipt, `"Name":"alone"`), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"charge","Parallel":true`), `{}`)
	c.returnAs("delayed", `"Wait":{`+callOf("parcels", `{"MessageBody":"x"}`)+`,"Parallel":true}`)
	c.finishJob("parcels", handle(t, c.action("parcels", "ReceiveMessage", `"Worker":"w"`)), "7")
	c.showsJob(c.receive(), `"Steps":[{"Name":"alone","Parallel":null},{"Name":"charge","Parallel":true},
		{"Kind":"call","Parallel":true},{"Kind":"child","Parallel":null}]`)
}

// withReplayTime tries a step, a try, a wait and a call with a value of ReplayMs.
func (c *checkout) withReplayTime(value string) []reply {
	field := `,"ReplayMs":` + value
	return []reply{
		c.saveStep(c.receipt, `"Name":"charge"`+field),
		c.try(chargeTry + field),
		c.byReceipt("ReturnMessage", `"Wait":{"Kind":"signal","Name":"go"`+field+`}`),
		c.byReceipt("ReturnMessage", `"Wait":{`+callOf("refunds", `{"MessageBody":"x"}`)+field+`}`),
	}
}

func TestInvalidReplayTimeChangesNothing(t *testing.T) {
	c := newCheckout(t)
	c.undocumented = true // the values are invalid
	for _, value := range []string{"-1", "1.5", `"1000"`, "true"} {
		for _, r := range c.withReplayTime(value) {
			c.rejectsWith(r, 400, errcode.Invalid, ".ReplayMs must be a")
		}
	}
	c.is(`"State":"leased","Steps":null`, 0)
}

func (r *rig) levelAndReplayTimes() {
	p, receipt, _ := r.beginChargeWith(levelFeatures)
	p.send(renewalFrame, 4, receipt, `"Step":{"Name":"charge","ReplayMs":1500}`)
	p.expect(4, "")
	p.send(`{"SetCredit":[{"Number":1,"Credit":9}]}`)
	p.send(returnFrame, 5, receipt, `"DelaySeconds":0,"Wait":{"Kind":"sleep","Name":"nap","ReplayMs":2500}`)
	frame, _ := p.nextJob()
	for _, fields := range []string{fmt.Sprintf(`"Edition":2,"Level":%d,`, fsm.MaxLevel), `"ReplayMs":1500`, `"ReplayMs":2500`} {
		if !strings.Contains(frame, fields) {
			r.t.Errorf("the delivery lacks %s: %s", fields, frame)
		}
	}
}
