package main

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func useRelease() {
	useRoles()
	useOwnKeys()

	equal(len(all(admin.EachQueue(ctx))), 2)
	id := get(admin.Send(ctx, "work", client.Message{Body: "long"}))
	d := get(admin.Receive(ctx, "work", client.ReceiveOptions{}))[0]
	equal(d.MessageID, id)
	check(get(admin.ChangeVisibilityBatch(ctx, "work", []client.Visibility{{ReceiptHandle: d.ReceiptHandle, Timeout: time.Minute}}))[0].Err)

	token := get(admin.CreateJoinToken(ctx))
	equal(len(get(admin.JoinTokens(ctx))), 2)
	check(admin.RevokeJoinToken(ctx, token.ID))
}

func useRoles() {
	check(connect(client.Config{}).Register(ctx, "bo", password))
	bo := connect(client.Config{Username: "bo", Password: password, Patience: time.Second})
	equal(user("admin").Role, client.RoleAdmin)
	equal(user("bo").Role, client.RoleUser)
	rejected(bo.SetRole(ctx, "bo", client.RoleAdmin), client.CodeForbidden)
	rejected(admin.SetRole(ctx, "admin", client.RoleUser), client.CodeLastAdmin)
	check(admin.SetRole(ctx, "bo", client.RoleAdmin))
	equal(len(all(bo.Users(ctx))), 2)
	check(admin.SetRole(ctx, "bo", client.RoleUser))
	equal(user("bo").Role, client.RoleUser)
	get(bo.Queue(ctx, "jobs"))
}

func useOwnKeys() {
	bo := connect(client.Config{Username: "bo", Password: password})
	ofAdmin := get(admin.CreateAPIKey(ctx, "of the admin", 0))
	get(connect(client.Config{APIKey: ofAdmin.Key}).Queue(ctx, "jobs"))
	first, second, third := get(bo.CreateAPIKey(ctx, "first", 30)), get(bo.CreateAPIKey(ctx, "second", 0)), get(bo.CreateAPIKey(ctx, "third", 0))
	equal(first.Expires != nil && second.Expires == nil, true)
	equal(user("bo").APIKeys, 3)
	equal(len(all(bo.APIKeys(ctx, ""))), 3)
	equal(len(all(admin.APIKeys(ctx, "bo"))), 3)
	rejected(admin.DeleteAPIKey(ctx, "bo", ofAdmin.ID), client.CodeAPIKeyNotFound)
	check(bo.DeleteAPIKey(ctx, "", first.ID))
	check(admin.DeleteAPIKey(ctx, "bo", second.ID))

	withKey := connect(client.Config{APIKey: third.Key})
	get(withKey.Send(ctx, "jobs", client.Message{Body: "with a key"}))
	check(bo.DeleteUser(ctx, "bo", password))
	_, err := withKey.Queues(ctx)
	rejected(err, client.CodeUnauthenticated)
}

func user(name string) client.User {
	for _, u := range all(admin.Users(ctx)) {
		if u.Username == name {
			return u
		}
	}
	return client.User{}
}
