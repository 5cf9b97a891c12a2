package main

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func useRelease() {
	useRights()
	useOrder()
	useFailures()
	useSchedules()

	token := get(admin.CreateJoinToken(ctx, time.Hour))
	equal(token.Expires != nil, true)
	check(admin.RevokeJoinToken(ctx, token.ID))
	equal(all(admin.Audit(ctx, client.AuditFilter{Queue: "small"}))[0].By, "admin")
	var backup bytes.Buffer
	check(admin.Backup(ctx, &backup, false))
	equal(backup.Len() > 0, true)
	equal(get(admin.ClusterNow(ctx)).Members[0].Ready, true)
	equal(get(admin.RotateKeys(ctx)).Token != "", true)
}

func useRights() {
	check(admin.Register(ctx, "bo", password, "look *"))
	bo := connect(client.Config{Username: "bo", Password: password, RetryTimeout: time.Second})
	_, err := bo.Send(ctx, "jobs", client.Message{Body: "forbidden"})
	rejected(err, client.CodeForbidden)
	check(admin.SetRights(ctx, "bo", []string{"admin"}))
	equal(get(bo.Caller(ctx)).Can, []string{"admin"})
	equal(all(admin.Users(ctx))[1].Can, []string{"admin"})

	key := get(bo.CreateAPIKey(ctx, "producer", []string{"look jobs"}, 30))
	equal(get(admin.UpdateAPIKey(ctx, key.ID, client.APIKeyUpdate{Can: []string{"send jobs"}})).Can, []string{"send jobs"})
	check(admin.RemoveUser(ctx, "bo"))
	get(connect(client.Config{APIKey: key.Key}).Send(ctx, "jobs", client.Message{Body: "the key outlives the admin who created it"}))
	equal(all(admin.APIKeys(ctx, "bo"))[0].ID, key.ID)
	equal(len(all(admin.APIKeys(ctx, ""))), 1)
	check(admin.DeleteAPIKey(ctx, key.ID))
}

func useOrder() {
	get(admin.CreateQueue(ctx, "fifo", client.QueueSettings{FIFO: true, DeduplicateContent: true, Tags: map[string]string{"team": "shop"}}))
	equal(all(admin.EachQueue(ctx, client.QueueFilter{Tag: "team=shop"}))[0].FIFO, true)
	first := get(admin.Send(ctx, "fifo", client.Message{Body: "first", Group: "order"}))
	equal(get(admin.Send(ctx, "fifo", client.Message{Body: "first", Group: "order"})), client.Sent{MessageID: first.MessageID, Duplicate: true})
	get(admin.Send(ctx, "fifo", client.Message{Body: "second", Group: "order"}))
	d := get(admin.Receive(ctx, "fifo", client.ReceiveOptions{SystemAttributes: true}))[0]
	equal([]string{d.Body, d.Group()}, []string{"first", "order"})
	equal(len(get(admin.Receive(ctx, "fifo", client.ReceiveOptions{}))), 0)
	equal(all(admin.Groups(ctx, "fifo"))[0].Leased, 1)

	get(admin.Send(ctx, "work", client.Message{Body: "normal", Key: "name"}))
	check(admin.Delete(ctx, "fifo", d.ReceiptHandle, client.FollowUp{Queue: "work", Message: client.Message{Body: "urgent", Priority: 5}}))
	d = get(admin.Receive(ctx, "work", client.ReceiveOptions{SystemAttributes: true}))[0]
	equal(d.Priority(), 5)
	check(admin.Cancel(ctx, "work", client.ByKey("name")))
	check(admin.Cancel(ctx, "work", client.ByID(d.MessageID)))
}

func useFailures() {
	id := get(admin.Send(ctx, "work", client.Message{Body: "fails"})).MessageID
	check(admin.Work(ctx, "work", client.WorkerOptions{Limit: 1}, func(context.Context, client.Delivery) error {
		return client.GiveUp(errors.New("invalid: no address"))
	}))
	dead := all(admin.Peek(ctx, "work", client.Filter{State: client.Dead, Error: "invalid"}))[0]
	equal([]string{dead.MessageID, dead.Failures[0].Error}, []string{id, "invalid: no address"})
	equal(get(admin.Return(ctx, "work", client.ByID(id), client.ReturnOptions{Queue: "jobs"})), client.Ready)
	equal(get(admin.PeekOne(ctx, "jobs", client.ByID(id))).Body, "fails")

	get(admin.SendBatch(ctx, "work", slices.Repeat([]client.Message{{Body: "one of many"}}, 100)))
	task := get(admin.DeleteAll(ctx, "work", client.Filter{State: client.Ready}, client.TaskOptions{PerSecond: 1}))
	equal(get(admin.UpdateTask(ctx, task.ID, client.TaskUpdate{Paused: new(true)})).Status, client.TaskPaused)
	check(admin.CancelTask(ctx, task.ID))
	equal(all(admin.Tasks(ctx, "work"))[0].Status, client.TaskCancelled)
	equal(get(admin.ReturnAll(ctx, "work", client.Filter{State: client.Ready}, client.TaskOptions{Dead: true})).Action, "return")
}

func useSchedules() {
	settings := client.ScheduleSettings{Cron: "15 2 29 2 *", TimeZone: "Europe/Berlin", Queue: "jobs", Message: client.Message{Body: "report"}}
	equal(get(admin.CreateSchedule(ctx, "report", settings)).Next != nil, true)
	equal(get(admin.UpdateSchedule(ctx, "report", client.ScheduleUpdate{Paused: new(true)})).Paused, true)
	equal(get(admin.PeekOne(ctx, "jobs", client.ByID(get(admin.RunSchedule(ctx, "report")).MessageID))).Body, "report")
	equal(all(admin.Schedules(ctx))[0].TimeZone, "Europe/Berlin")
	check(admin.DeleteSchedule(ctx, "report"))
	_, err := admin.Schedule(ctx, "report")
	rejected(err, client.CodeScheduleNotFound)
}
