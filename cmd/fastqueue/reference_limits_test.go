package main

import (
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
	"golang.org/x/text/number"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// limitRows has the constants behind the figures of each row in docs/limits.md, in their order. The key is the beginning of
// the row. A name with = stands for several constants that share a figure.
var limitRows = map[string]string{
	"Body and attributes":       "MaxMessageBytes",
	"Attributes of":             "MaxAttributes",
	"Priority":                  "MaxPriority MaxPriority",
	"Group,":                    "MaxGroupBytes=MaxKeyBytes=MaxIdempotencyKeyBytes",
	"Delay":                     "MaxDelay",
	"Pause by a job":            "MaxJobPause",
	"Entries of":                "MaxBatchEntries",
	"Message of a schedule":     "MaxScheduleBytes=MaxSetBytes",
	"Message of a customer":     "MaxCustomerScheduleBytes",
	"Remembering":               "ResultLifetime MaxIdempotencyKeys MinKeyLifetime",
	"Messages of one receive":   "MaxReceive MaxReceiveBytes",
	"Lease |":                   "MaxVisibilityTimeout",
	"Long poll,":                "MaxWait",
	"Name of a worker":          "MaxWorkerBytes MaxErrorBytes",
	"Failures":                  "MaxFailures MaxOlderErrorBytes",
	"Follow-up":                 "MaxFollowUps MaxMessageBytes",
	"Result;":                   "MaxResultBytes MaxProgressBytes",
	"Output of":                 "MaxOutputBytes MaxOutputWriteBytes",
	"Errors, results":           "MaxMessageBytes",
	"Keeping":                   "MaxKeep",
	"Messages that one peek":    "MaxPeekExamined MaxPeekBytes",
	"Jobs that a count":         "MaxCounted",
	"Steps, waits":              "MaxSteps MaxStepsBytes",
	"The same for a dead":       "MaxDeadLetterSteps deadLetterStepsBytes",
	"Names in one wait":         "MaxWaitNames MaxStopReasonBytes",
	"Names in `Redo`":           "MaxRedo",
	"Signals of":                "MaxSteps MaxSignalsBytes",
	"A compensation":            "MaxStepBytes",
	"Name of a step":            "MaxStepNameBytes MaxStepBytes",
	"Children of a call":        "MaxChildren MaxMessageBytes",
	"Payloads and entries":      "MaxCopiesBytes StepOverhead",
	"Children of a batch":       "MaxBatchEntries MaxMessageBytes",
	"Messages in a queue":       "max_length.Default max_length.Max",
	"Leased messages":           "MaxLeasesPerQueue",
	"Name of a queue":           "MaxQueueNameBytes",
	"Name of a tag":             "MaxTagNameBytes MaxTagValueBytes",
	"Tags":                      "MaxTags MaxTagBytes",
	"`deploy_record`":           "MaxRecordEntries MaxRecordBytes",
	"Labels of":                 "MaxLabels MaxLabelNameBytes",
	"Value of an inherited":     "MaxInheritedBytes",
	"One of `sqs_attributes`":   "MaxAttributeBytes MaxSQSAttributeBytes",
	"Chain":                     "MaxDeadLetterChain",
	"Filter":                    "MaxTaskFilterBytes",
	"Topics of":                 "MaxTopics MaxSubscribers",
	"Members of a limiter":      "MaxLimiterMembers",
	"Copies of":                 "MaxCopiesBytes MinCopyBytes",
	"Idle time":                 "MinIdle delete_when_idle.Max",
	"Queues;":                   "MaxQueues MaxSchedules",
	"Quotas":                    "MaxQuotas",
	"Commas":                    "maxDeclaredValues",
	"Sets;":                     "MaxSets MaxTasks",
	"Sets that join":            "MaxSetsOfJob",
	"Listing":                   "SetLifetime=TaskLifetime",
	"Unsealed":                  "SetIdleTime",
	"Long polls;":               "MaxLongPolls MaxWaits",
	"Nodes":                     "MaxMembers",
	"Audit trail":               "MaxAuditRecords AuditLifetime",
	"Users;":                    "MaxUsers MaxAPIKeys",
	"Trusted issuers":           "MaxIssuers MaxJoinKeys",
	"Name of a user":            "MaxUserNameBytes=MaxAPIKeyNameBytes",
	"Permissions":               "MaxRights MaxIssuerRules",
	"Expiry":                    "MaxAPIKeyDays MaxJoinKeySeconds",
	"Logins":                    "MaxLoginsPerUser",
	"Access token":              "AccessTokenLife RefreshTokenLife",
	"Repeating a refresh":       "RefreshGrace",
	"Body of a request":         "MaxBodyBytes MaxSmallBodyBytes MaxPublicBodyBytes",
	"Fields":                    "MaxBodyFields",
	"Header":                    "HeaderBytes maxHeaderLines",
	"Requests at once":          "maxLargeHeaders smallHeader",
	"Time of the cluster":       "RequestTime operateTime",
	"Sending the header":        "ReadHeader Read",
	"Reading a response":        "Response Write",
	"Downloading":               "Download downloadChunk",
	"Idle connection":           "Idle",
	"Connections":               "Connections ownFiles",
	"Memory for request bodies": "BodyBytes ResponseBytes maxQueuedBytes",
}

// streamLimitRows is the same for some rows of sdk/stream.md.
var streamLimitRows = map[string]string{
	"Frame":                     "MaxBodyBytes MaxFrameOperations MaxBodyFields",
	"Length of `session`":       "minSessionBytes MaxClientSessionBytes",
	"Distance":                  "MaxOpenNumbers",
	"Subscriptions of a stream": "maxSubscriptions",
	"Silence":                   "StreamSilence",
	"Age":                       "StreamLife",
	"Sessions":                  "MaxClientSessions MaxClientResults",
}

// unlistedLimits are the exported constants of fsm/limits/limits.go that have no row.
var unlistedLimits = []string{
	"MinRetention", "MaxTraceHeaderBytes", "MaxSubscriptionWait", // in the text of reference.md, sqs.md and stream.md
	"MaxTaskMessages", "MaxTaskBytes", "MaxIndexedKeys", "MaxSessionResults", "MaxSessionsPerMember", // users do not meet them
}

// TestReferenceLimits compares the figures in the tables of limits with the code, and finds limits without a row.
// With -rewrite, it changes the figures instead.
func TestReferenceLimits(t *testing.T) {
	values, public := limitValues(t)
	listed := slices.Clone(unlistedLimits)
	for name, rows := range map[string]map[string]string{"limits.md": limitRows, "../sdk/stream.md": streamLimitRows} {
		p := readReference(t, name)
		checked := map[int]bool{}
		for start, constants := range rows {
			i := p.find("| " + start)
			checked[i] = true
			cell := cellsOf(p.lines[i])[1]
			p.lines[i] = strings.Replace(p.lines[i], "| "+cell+" |", "| "+withFigures(cell, strings.Fields(constants), values)+" |", 1)
			figures, want := figuresOf(cellsOf(p.lines[i])[1]), strings.Fields(constants)
			if len(figures) != len(want) {
				t.Fatalf("%s needs a figure for each of %v in:\n%s", p.path, want, p.lines[i])
			}
			for n, shared := range want {
				for constant := range strings.SplitSeq(shared, "=") {
					if listed = append(listed, constant); values[constant] != figures[n] {
						t.Errorf("%s: %s is %d, and not %d as in:\n%s", p.path, constant, values[constant], figures[n], p.lines[i])
					}
				}
			}
		}
		for i, line := range p.lines {
			if cells := cellsOf(line); name == "limits.md" && len(cells) > 1 && figuresOf(cells[1]) != nil && !checked[i] {
				t.Errorf("limitRows lacks this row of %s:\n%s", p.path, line)
			}
		}
		p.finish()
	}
	for _, name := range public {
		if !slices.Contains(listed, name) {
			t.Errorf("the limit %s needs a row in docs/limits.md and in limitRows, or a place in unlistedLimits", name)
		}
	}
}

// TestReferenceLimitsHaveRealErrors compares each code and status with docs/errors.md, which httpd compares with its handlers.
func TestReferenceLimitsHaveRealErrors(t *testing.T) {
	codes := fixture.RepositoryFile(t, "docs/errors.md")
	named := regexp.MustCompile("`(\\w+)` \\((\\d{3})\\)").FindAllStringSubmatch(fixture.RepositoryFile(t, "docs/limits.md"), -1)
	if len(named) < 30 {
		t.Fatalf("docs/limits.md names only %d errors", len(named))
	}
	for _, m := range named {
		if !strings.Contains(codes, "| "+m[2]+" | `"+m[1]+"` |") {
			t.Errorf("docs/limits.md has %s, but docs/errors.md does not", m[0])
		}
	}
}

// limitValues returns the constants that a row can name, with times in nanoseconds, and the names that the manual must not forget.
func limitValues(t *testing.T) (values map[string]int64, public []string) {
	t.Helper()
	values = map[string]int64{}
	for _, s := range setting.All {
		values[s.Name+".Default"], values[s.Name+".Max"] = s.Default, s.Max
	}
	for _, bounds := range []fixture.Constants{fixture.ConstantsOf(t, "fsm/limits/limits.go"), fixture.HTTPLimits(t)} {
		for name := range bounds {
			if values[name] = bounds.Number(t, name); token.IsExported(name) {
				public = append(public, name)
			}
		}
	}
	values["delete_when_idle.Max"] *= figureUnits["s"]
	values["deadLetterStepsBytes"] = values["MaxStepsBytes"] * 5 / 4 // see limits.MaxDeadLetterSteps
	values["MaxAPIKeyDays"] *= figureUnits["days"]
	values["MaxJoinKeySeconds"] *= figureUnits["s"]
	values["MaxQuotas"] = limits.MaxQuotas
	for path, names := range map[string]string{
		"httpd/internal/api/cluster/backup.go":   "downloadChunk",
		"httpd/internal/wire/body.go":            "MaxBodyBytes MaxSmallBodyBytes MaxPublicBodyBytes MaxBodyFields",
		"httpd/internal/api/cluster/cluster.go":  "operateTime",
		"httpd/internal/api/queue/deployment.go": "maxDeclaredValues",
		"httpd/limits.go":                        "ownFiles",
		"httpd/port/header.go":                   "maxHeaderLines maxLargeHeaders smallHeader",
		"httpd/internal/wire/value.go":           "RequestTime",
		"httpd/internal/stream/frame.go":         "MaxFrameOperations",
		"httpd/internal/stream/hub.go":           "minSessionBytes",
		"httpd/internal/stream/subscription.go":  "maxSubscriptions",
		"cluster/replica/coalesce.go":            "maxQueuedBytes",
	} {
		constants := fixture.ConstantsOf(t, path)
		for name := range strings.FieldsSeq(names) {
			values[name] = constants.Number(t, name)
		}
	}
	return values, public
}

var figureUnits = map[string]int64{
	"KiB": 1 << 10, "MiB": 1 << 20, "s": int64(time.Second), "min": int64(time.Minute), "h": int64(time.Hour), "days": int64(24 * time.Hour),
}

var figurePattern = regexp.MustCompile(`(\d+(?:,\d{3})*(?:\.\d+)?)(?: (\w+))?`)

// withFigures puts the values of constants into a text such as "1,000, with 1 MiB". Each figure keeps its unit.
func withFigures(text string, constants []string, values map[string]int64) string {
	return figurePattern.ReplaceAllStringFunc(text, func(figure string) string {
		if len(constants) == 0 {
			return figure
		}
		name, _, _ := strings.Cut(constants[0], "=")
		constants = constants[1:]
		m := figurePattern.FindStringSubmatch(figure)
		n := float64(values[name]) / float64(max(1, figureUnits[m[2]]))
		return message.NewPrinter(language.English).Sprint(number.Decimal(n)) + figure[len(m[1]):]
	})
}

// figuresOf returns the values in a text such as "1,000, with 1 MiB".
func figuresOf(text string) (figures []int64) {
	for _, m := range figurePattern.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64)
		figures = append(figures, int64(n*float64(max(1, figureUnits[m[2]]))))
	}
	return figures
}
