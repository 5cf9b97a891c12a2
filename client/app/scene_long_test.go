//go:build long

package app_test

import (
	"context"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestWithNode(t *testing.T) {
	node := clienttest.Start(t)
	for name, test := range map[string]func(scene){
		"workflow": testWorkflow, "keys": testKeys, "batch": testBatch, "payload": testWrongPayload,
		"large batch": testLargeBatch, "failure in a large batch": testFailureInLargeBatch,
		"sync": testSync, "requests": testRequests,
		"race": testRace, "health": testHealth, "permissions": testPermissions,
		"subscribers": testSubscribers, "cron": testCron,
		"target": testMissingTarget, "unknown": testUnknownOutcome, "check": testCheck,
		"compensation": testCompensation, "check of a saga": testCheckOfASaga,
		"late": testLateHandler, "claim": testClaim, "shared key": testSharedKey,
		"check of a retry": testCheckOfARetry,
		"mixed groups":     testPauseOfMixedGroups, "replaced batch": testReplacedBatchHandler, "check of a removed step": testCheckOfARemovedStep,
		"tags": testTagsAndDeadLetters, "retry": testRetryAndAttributes, "signal": testIdempotentSignal,
		"logger": testLogger, "common limit": testCommonLimit, "batch in a limiter": testBatchInALimiter,
		"limiter": testLimiter, "wrong limiter": testWrongLimiter, "taken name": testTakenName,
		"interrupted output": testInterruptedOutput, "customer schedules": testCustomerSchedules, "labels": testLabels,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			test(scene{t, node, ctx})
		})
	}
}
