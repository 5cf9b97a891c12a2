package clienttest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestRecord(t *testing.T) {
	ctx, shop := t.Context(), app.New("shop")
	review, paid := app.Define[int, int](shop, "review"), app.DefineTopic[string](shop, "paid")
	alert := app.Define[app.Dead[int], app.None](shop, "alert")
	notice := app.Dead[int]{Payload: 7, Error: "declined"}
	recording := clienttest.Record(t, shop)

	ref, err := review.Send(ctx, 1)
	err = errors.Join(err, review.SendToOutbox(ctx, nil, 2), paid.Send(ctx, "tea"),
		alert.SendToOutbox(ctx, nil, notice), review.ByKey("7").Signal(ctx, "approval", "ada"),
		ref.Stop(ctx, "refund"), review.ByKey("8").ViaOutbox(nil).Cancel(ctx))
	if err != nil {
		t.Fatal(err)
	}
	if review.ByKey("7").Signal(ctx, "", 1) == nil {
		t.Error("a signal without a name was accepted")
	}
	if _, err := ref.Result(ctx); err == nil || !strings.Contains(err.Error(), "only records") {
		t.Errorf("Result returned %v", err)
	}

	if !slices.Equal(clienttest.SentTo(recording, review), []int{1, 2}) ||
		!slices.Equal(clienttest.SentTo(recording, paid), []string{"tea"}) ||
		!slices.Equal(clienttest.SentTo(recording, alert), []app.Dead[int]{notice}) {
		t.Errorf("got the sends %+v", recording.Sends())
	}
	want := []clienttest.Action{
		{Queue: "shop.review", Key: "7", Kind: "signal", Name: "approval", Value: `"ada"`},
		{Queue: "shop.review", ID: ref.ID, Kind: "stop", Reason: "refund"},
		{Queue: "shop.review", Key: "8", Kind: "cancel"},
	}
	if got := recording.Actions(); !slices.Equal(got, want) {
		t.Errorf("got the actions %+v, want %+v", got, want)
	}
}

func TestRecordEndsWithItsTest(t *testing.T) {
	shop := app.New("shop")
	t.Run("records", func(t *testing.T) { clienttest.Record(t, shop) })
	if _, err := app.Define[int, int](shop, "review").Send(t.Context(), 1); err == nil {
		t.Error("a send without a node has succeeded")
	}
}
