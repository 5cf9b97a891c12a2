//go:build system

package console

import (
	"slices"

	"github.com/fastqueue/fastqueue/client"
)

func (b *browser) create(name string, s client.QueueSettings) {
	b.Helper()
	_, err := b.api.CreateQueue(b.Context(), name, s)
	b.must(err)
}

func topicWithSubscribers(b *browser) {
	b.open("/queues")
	b.click("New topic")
	b.fill("name", "paid")
	b.click("Create the topic")
	b.sees("No subscribers")
	b.click("Send")
	b.fill("queue", "paid", "body", "nobody hears this")
	b.click("Send 1 message to paid", "Follow")
	b.sees("accepted 1 message, of which 1 found no subscriber")

	b.create("a-billing", client.QueueSettings{MaxLength: 2})
	b.create("a-cache", client.QueueSettings{MaxLength: 1, Topics: []string{"paid"}, DeleteWhenIdle: 3_600})
	b.click("Add a subscriber")
	b.sees("Subscribe a-billing to paid?", "The subscription is blocking")
	b.click("Subscribe")
	b.sees("2 subscribers")
	b.send("paid", 2, client.Message{Body: "order 17"})
	b.sees("a-billingFull Blocking 2 0", "a-cacheTemporary Not blocking", "Sends fail, because a-billing is full.",
		"Temporary subscribers have missed 1 message.")
	b.open("")
	b.sees("paid is blocked")
	b.check(b.eval("document.body.innerText.includes('a-cache')") == "false", "the overview has a temporary queue")
	b.open("/queues?view=temporary")
	b.click("a-cache", "Topics")
	b.sees("deleted after 60 min", "has missed 1 message")
	b.click("End the subscription: paid", "End the subscription")
	b.sees("No topics")
	b.click("Subscribe to a topic")
	b.sees("The subscription is not blocking")
	b.click("Subscribe")
	b.sees("subscribes to 1 topic")
	b.check(slices.Equal(b.details("a-cache").Topics, []string{"paid"}), b.details("a-cache"))

	b.open("/queue?name=a-billing")
	b.eval("$('tbody th a').click()")
	b.sees("Topic paid")
	b.click("paid", "Delete the topic", "Delete paid")
	b.sees("End their subscriptions first")
	b.open("/queue/settings?name=paid")
	b.fill("deduplication_window", "1h")
	b.click("Save 1 change")
	b.sees("1 setting of paid changed")
	b.open("/queue/workers?name=paid")
	b.click("End the subscription: a-billing", "End the subscription")
	b.sees("1 subscriber")
	b.click("Delete the topic", "Delete paid")
	b.sees("paid is deleted")
	b.must(b.api.DeleteQueue(b.Context(), "a-billing"))
}

// hostileTopic adds a blocked topic with both kinds of subscribers. It returns the names of the topic and of a subscriber.
func (b *browser) hostileTopic(name string) (topic, temporary string) {
	topic, temporary = "t"+name[1:], "u"+name[1:]
	b.create(topic, client.QueueSettings{Topic: true})
	b.create(temporary, client.QueueSettings{Topics: []string{topic}, MaxLength: 1, DeleteWhenIdle: 3_600})
	b.create("v"+name[1:], client.QueueSettings{Topics: []string{topic}, MaxLength: 2})
	b.send(topic, 2, client.Message{Body: "a"})
	return topic, temporary
}
