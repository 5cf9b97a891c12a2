package httpd

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/sqs"
)

// access is who may use a route.
type access int

const (
	public       access = iota
	user                // with an access token or an API key
	userHere            // the same, but it works without a leader
	admin               // with the right admin, which the state machine checks
	adminOrLocal        // or with the local secret of this node
	signed              // with the signature of an API key, as SQS clients send it
	browser             // with the login cookie of the console, or without a credential
)

// kind reports whether a request can change anything. Errors of writes have an outcome.
type kind int

const (
	read kind = iota
	write
)

// handler handles a request after the checks of run. ctx ends when the client disconnects or after
// wire.RequestTime.
type handler func(s *Server, ctx context.Context, r *request) (any, error)

// route is a row of the route table.
type route struct {
	method, path string
	access       access
	kind         kind
	success      int // status
	handler      handler
}

// messagePath is the path of all Actions.
const messagePath = "/v1/queue/:name"

// routes returns the API. Reads have no body, and HEAD works for every GET.
func routes() []route {
	return []route{
		{http.MethodPost, "/v1/auth/register", public, write, http.StatusOK, (*Server).registerUser},
		{http.MethodPost, "/v1/auth/login", public, write, http.StatusOK, (*Server).login},
		{http.MethodPost, "/v1/auth/refresh", public, write, http.StatusOK, (*Server).refreshToken},
		{http.MethodPost, "/v1/auth/change-password", public, write, http.StatusOK, (*Server).changePassword},
		{http.MethodPost, "/v1/auth/delete", public, write, http.StatusOK, (*Server).deleteUser},
		{http.MethodPost, "/v1/auth/logout", public, write, http.StatusOK, (*Server).logout},
		{http.MethodPost, "/v1/auth/api-keys", admin, write, http.StatusCreated, (*Server).createAPIKey},
		{http.MethodGet, "/v1/auth/api-keys", admin, read, http.StatusOK, (*Server).listAPIKeys},
		{http.MethodPatch, "/v1/auth/api-keys/:id", admin, write, http.StatusOK, (*Server).updateAPIKey},
		{http.MethodDelete, "/v1/auth/api-keys/:id", admin, write, http.StatusNoContent, (*Server).deleteAPIKey},
		{http.MethodGet, "/v1/auth/users", admin, read, http.StatusOK, (*Server).listUsers},
		{http.MethodPatch, "/v1/auth/users/:name", admin, write, http.StatusOK, (*Server).setRights},
		{http.MethodDelete, "/v1/auth/users/:name", admin, write, http.StatusNoContent, (*Server).removeUser},
		{http.MethodGet, "/v1/auth/issuers", admin, read, http.StatusOK, (*Server).listIssuers},
		{http.MethodPut, "/v1/auth/issuers/:name", admin, write, http.StatusOK, (*Server).putIssuer},
		{http.MethodDelete, "/v1/auth/issuers/:name", admin, write, http.StatusNoContent, (*Server).deleteIssuer},
		{http.MethodGet, "/v1/auth/me", user, read, http.StatusOK, (*Server).showCaller},
		{http.MethodPost, "/v1/auth/reset-password", adminOrLocal, write, http.StatusOK, (*Server).resetPassword},

		{http.MethodPost, "/v1/queues", user, write, http.StatusCreated, (*Server).createQueue},
		{http.MethodGet, "/v1/queues", user, read, http.StatusOK, (*Server).listQueues},
		{http.MethodGet, "/v1/queues/:name", user, read, http.StatusOK, (*Server).getQueue},
		{http.MethodPatch, "/v1/queues/:name", user, write, http.StatusOK, (*Server).updateQueue},
		{http.MethodDelete, "/v1/queues/:name", user, write, http.StatusNoContent, (*Server).deleteQueue},
		{http.MethodDelete, "/v1/queues/:name/if-empty", user, write, http.StatusNoContent, (*Server).deleteEmptyQueue},
		{http.MethodDelete, "/v1/queues/:name/if-unused", user, write, http.StatusNoContent, (*Server).deleteUnusedQueue},
		{http.MethodPost, "/v1/queues/:name/purge", user, write, http.StatusOK, (*Server).purgeQueue},
		{http.MethodGet, "/v1/queues/:name/groups", user, read, http.StatusOK, (*Server).listGroups},
		{http.MethodGet, "/v1/queues/:name/workers", user, read, http.StatusOK, (*Server).listWorkers},
		{http.MethodGet, "/v1/workers", user, read, http.StatusOK, (*Server).listProcesses},
		{http.MethodGet, "/v1/jobs", user, read, http.StatusOK, (*Server).findJobs},
		{http.MethodPost, "/v1/erasures", user, write, http.StatusOK, (*Server).erase},
		{http.MethodGet, "/v1/history", user, read, http.StatusOK, (*Server).showHistory},
		{http.MethodPost, deploymentsPath, user, write, http.StatusOK, (*Server).deploy},

		{http.MethodGet, "/v1/quotas", user, read, http.StatusOK, (*Server).listQuotas},
		{http.MethodPatch, "/v1/quotas/:prefix", admin, write, http.StatusOK, (*Server).putQuota},
		{http.MethodDelete, "/v1/quotas/:prefix", admin, write, http.StatusNoContent, (*Server).deleteQuota},

		{http.MethodGet, "/v1/tasks", user, read, http.StatusOK, (*Server).listTasks},
		{http.MethodPatch, "/v1/tasks/:id", user, write, http.StatusOK, (*Server).updateTask},
		{http.MethodDelete, "/v1/tasks/:id", user, write, http.StatusNoContent, (*Server).cancelTask},

		{http.MethodPost, "/v1/schedules", user, write, http.StatusCreated, (*Server).createSchedule},
		{http.MethodGet, "/v1/schedules", user, read, http.StatusOK, (*Server).listSchedules},
		{http.MethodGet, "/v1/schedules/:name", user, read, http.StatusOK, (*Server).getSchedule},
		{http.MethodPatch, "/v1/schedules/:name", user, write, http.StatusOK, (*Server).updateSchedule},
		{http.MethodDelete, "/v1/schedules/:name", user, write, http.StatusNoContent, (*Server).deleteSchedule},
		{http.MethodPost, "/v1/schedules/:name/run", user, write, http.StatusOK, (*Server).runSchedule},
		{http.MethodGet, "/v1/schedules/:name/available", user, read, http.StatusNoContent, (*Server).checkScheduleName},
		{http.MethodPost, "/v1/queues/:name/schedules", user, write, http.StatusOK, (*Server).putCustomerSchedule},
		{http.MethodGet, "/v1/queues/:name/schedules", user, read, http.StatusOK, (*Server).listCustomerSchedules},
		{http.MethodDelete, "/v1/queues/:name/schedules", user, write, http.StatusOK, (*Server).deleteCustomerSchedule},

		{http.MethodPost, "/v1/sets", user, write, http.StatusCreated, (*Server).createSet},
		{http.MethodGet, "/v1/sets", user, read, http.StatusOK, (*Server).listSets},
		{http.MethodGet, "/v1/sets/:name", user, read, http.StatusOK, (*Server).getSet},
		{http.MethodDelete, "/v1/sets/:name", user, write, http.StatusOK, (*Server).deleteSet},
		{http.MethodPost, "/v1/sets/:name/seal", user, write, http.StatusOK, (*Server).sealSet},

		{http.MethodPost, messagePath, user, write, http.StatusOK, (*Server).act},
		{http.MethodGet, "/v1/stream", user, read, http.StatusSwitchingProtocols, (*Server).openStream},

		{http.MethodGet, "/v1/cluster", userHere, read, http.StatusOK, (*Server).viewCluster},
		{http.MethodGet, "/v1/cluster/callers", admin, read, http.StatusOK, (*Server).listCallers},
		{http.MethodDelete, "/v1/cluster/members/:name", admin, write, http.StatusNoContent, (*Server).removeMember},
		{http.MethodPost, "/v1/cluster/leader", admin, write, http.StatusOK, (*Server).transferLeadership},
		{http.MethodPost, "/v1/cluster/resume", admin, write, http.StatusOK, (*Server).resumeCluster},
		{http.MethodPost, "/v1/cluster/advance", user, write, http.StatusOK, (*Server).advanceClock},
		{http.MethodPost, "/v1/cluster/rotate-keys", admin, write, http.StatusOK, (*Server).rotateKeys},
		{http.MethodPost, "/v1/cluster/join-tokens", admin, write, http.StatusCreated, (*Server).createJoinToken},
		{http.MethodGet, "/v1/cluster/join-tokens", admin, read, http.StatusOK, (*Server).listJoinTokens},
		{http.MethodDelete, "/v1/cluster/join-tokens/:id", admin, write, http.StatusNoContent, (*Server).revokeJoinToken},
		{http.MethodGet, "/v1/audit", admin, read, http.StatusOK, (*Server).listAudit},
		{http.MethodGet, "/v1/backup", userHere, read, http.StatusOK, (*Server).downloadBackup},
		{http.MethodGet, "/livez", public, read, http.StatusOK, (*Server).livez},
		{http.MethodGet, "/readyz", public, read, http.StatusOK, (*Server).readyz},
		{http.MethodGet, "/metrics", public, read, http.StatusOK, (*Server).showMetrics}, // checks the caller itself
		{http.MethodGet, "/openapi.json", public, read, http.StatusOK, (*Server).showOpenAPI},
		{http.MethodGet, "/docs", public, read, http.StatusOK, (*Server).showDocs},
		{http.MethodGet, "/docs/:file", public, read, http.StatusOK, (*Server).showDocsFile},
	}
}

// healthRoutes returns the routes that also work if all connections are busy.
func healthRoutes(table []route) []route {
	return slices.DeleteFunc(slices.Clone(table), func(rt route) bool { return rt.path != "/livez" && rt.path != "/readyz" })
}

// worksOnStandby reports whether a route only shows the node or the cluster to operators.
func worksOnStandby(rt *route) bool {
	return rt.path == "/livez" || rt.path == "/readyz" || rt.path == "/metrics" || rt.path == "/v1/cluster"
}

// engine returns gin's router for a route table. other handles all other paths. Paths stay escaped,
// so that names can contain an encoded slash.
func (s *Server) engine(table []route, other handler) *gin.Engine {
	gin.SetMode(gin.ReleaseMode)
	e := gin.New()
	e.RedirectTrailingSlash = false
	e.HandleMethodNotAllowed = true
	e.UseEscapedPath, e.UnescapePathValues = true, false // gin would turn a plus sign into a space
	for i := range table {
		rt := &table[i]
		e.Handle(rt.method, rt.path, s.serve(rt))
		if rt.method == http.MethodGet {
			e.Handle(http.MethodHead, rt.path, s.serve(rt))
		}
	}
	unknown, queues, pages := s.serve(&route{handler: other}), s.serve(sqsRoute()), s.serve(consoleRoute())
	e.NoRoute(func(c *gin.Context) {
		switch {
		case isSQS(c.Request):
			queues(c)
		case isConsole(c.Request):
			pages(c)
		default:
			unknown(c)
		}
	})
	e.NoMethod(s.serve(&route{handler: (*Server).wrongMethod}))
	return e
}

func (s *Server) unknownPath(_ context.Context, r *request) (any, error) {
	if r.http.URL.Path == "/v1/quotas/" && r.http.Method != http.MethodGet {
		return nil, checkQuotaPrefix("")
	}
	if queueURL.MatchString(r.http.URL.Path) {
		return sqs.WithoutAction(s.sqsRequest(r)), nil
	}
	return nil, &fsm.Error{Code: apierror.CodeNotFound,
		Detail: "There is nothing at this path. The API's paths begin with /v1; its document lists them."}
}

// tooManyConnections rejects a request that arrives while all connections are busy.
func (s *Server) tooManyConnections(context.Context, *request) (any, error) {
	return nil, &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"All %d connections of this node are busy. Retry later or use another node.", s.limits.Connections)}
}

func (s *Server) wrongMethod(_ context.Context, r *request) (any, error) {
	return nil, &fsm.Error{Code: apierror.CodeMethodNotAllowed,
		Detail: "This path does not take " + decode.Clip(r.http.Method) + "; the Allow header lists what it takes."}
}

// action is an Action of POST /v1/queue/{name}.
type action struct {
	name    string
	handler handler
}

// actions returns all Actions. The handlers of those that are newer than the original API reject
// unknown fields.
func actions() []action {
	return []action{
		{"SendMessage", (*Server).sendMessage},
		{"ReceiveMessage", (*Server).receiveMessage},
		{"DeleteMessage", (*Server).deleteMessage},
		{"SendMessageBatch", (*Server).sendMessageBatch},
		{"DeleteMessageBatch", (*Server).deleteMessageBatch},
		{"ChangeMessageVisibility", (*Server).changeMessageVisibility},
		{"ChangeMessageVisibilityBatch", (*Server).changeMessageVisibilityBatch},
		{"ReturnMessage", (*Server).returnMessage},
		{"ReturnMessageBatch", (*Server).returnMessageBatch},
		{"PeekMessage", (*Server).peekMessage},
		{"SampleMessages", (*Server).sampleMessages},
		{"SignalMessage", (*Server).signalMessage},
		{"StopMessage", (*Server).stopMessage},
	}
}

// handlersOf returns the handlers by name.
func handlersOf(acts []action) map[string]handler {
	handlers := make(map[string]handler, len(acts))
	for _, a := range acts {
		handlers[a.name] = a.handler
	}
	return handlers
}

// actionsOf returns the Actions of a route.
func (s *Server) actionsOf(rt *route) []string {
	switch rt.path {
	case messagePath:
		return slices.Sorted(maps.Keys(s.actions))
	case sqsPath:
		return sqs.Actions()
	}
	return nil
}

// act calls the handler of an Action.
func (s *Server) act(ctx context.Context, r *request) (any, error) {
	in := wire.ActionRequest{Action: firstField(r.body, "Action")}
	if s.actions[in.Action] == nil {
		if err := in.Find(r.body); err != nil {
			return nil, err
		}
	}
	carryOut, ok := s.actions[in.Action]
	if !ok {
		return nil, s.unknownAction()
	}
	r.action = in.Action
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	return carryOut(s, ctx, r)
}

// firstField returns the string in the first field of a JSON object, or nothing if it is another
// field. It saves parsing the whole body twice. The caller must know the string, because it can
// contain escapes.
func firstField(body []byte, name string) string {
	rest, ok := bytes.CutPrefix(body, []byte(`{"`+name+`":`))
	rest, isString := bytes.CutPrefix(bytes.TrimLeft(rest, " "), []byte{'"'})
	value, _, ended := bytes.Cut(rest, []byte{'"'})
	if !ok || !isString || !ended {
		return ""
	}
	return string(value)
}

func (s *Server) unknownAction() error {
	known := slices.Sorted(maps.Keys(s.actions))
	return &fsm.Error{Code: fsm.CodeInvalid, Detail: "Action must be one of " + strings.Join(known, ", ") + "."}
}
