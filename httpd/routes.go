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
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/api/queue"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/sqs"
)

// audience is who may use a route.
type audience int

const (
	public       audience = iota
	user                  // with an access token or an API key
	userHere              // the same, but it works without a leader
	admin                 // with the right admin, which the state machine checks
	adminOrLocal          // or with the local secret of this node
	signed                // with the signature of an API key, as SQS clients send it
	browser               // with the login cookie of the console, or without a credential
)

// kind reports whether a request can change anything. Errors of writes have an outcome.
type kind int

const (
	read kind = iota
	write
)

// handler handles a request after the checks of run. ctx ends when the client disconnects or after
// wire.RequestTime.
type handler func(ctx context.Context, r *api.Request) (any, error)

// route is a row of the route table.
type route struct {
	method, path string
	access       audience
	kind         kind
	success      int // status
	handler      handler
}

// messagePath is the path of all Actions.
const messagePath = "/v1/queue/:name"

const deploymentsPath = "/v1/deployments"

// routes returns the API. Reads have no body, and HEAD works for every GET.
func routes(s *Server) []route {
	return []route{
		{http.MethodPost, "/v1/auth/register", public, write, http.StatusOK, s.access.RegisterUser},
		{http.MethodPost, "/v1/auth/login", public, write, http.StatusOK, s.access.Login},
		{http.MethodPost, "/v1/auth/refresh", public, write, http.StatusOK, s.access.RefreshToken},
		{http.MethodPost, "/v1/auth/change-password", public, write, http.StatusOK, s.access.ChangePassword},
		{http.MethodPost, "/v1/auth/delete", public, write, http.StatusOK, s.access.DeleteUser},
		{http.MethodPost, "/v1/auth/logout", public, write, http.StatusOK, s.access.Logout},
		{http.MethodPost, "/v1/auth/api-keys", admin, write, http.StatusCreated, s.access.CreateAPIKey},
		{http.MethodGet, "/v1/auth/api-keys", admin, read, http.StatusOK, s.access.ListAPIKeys},
		{http.MethodPatch, "/v1/auth/api-keys/:id", admin, write, http.StatusOK, s.access.UpdateAPIKey},
		{http.MethodDelete, "/v1/auth/api-keys/:id", admin, write, http.StatusNoContent, s.access.DeleteAPIKey},
		{http.MethodGet, "/v1/auth/users", admin, read, http.StatusOK, s.access.ListUsers},
		{http.MethodPatch, "/v1/auth/users/:name", admin, write, http.StatusOK, s.access.SetRights},
		{http.MethodDelete, "/v1/auth/users/:name", admin, write, http.StatusNoContent, s.access.RemoveUser},
		{http.MethodGet, "/v1/auth/issuers", admin, read, http.StatusOK, s.access.ListIssuers},
		{http.MethodPut, "/v1/auth/issuers/:name", admin, write, http.StatusOK, s.access.PutIssuer},
		{http.MethodDelete, "/v1/auth/issuers/:name", admin, write, http.StatusNoContent, s.access.DeleteIssuer},
		{http.MethodGet, "/v1/auth/me", user, read, http.StatusOK, s.access.ShowCaller},
		{http.MethodPost, "/v1/auth/reset-password", adminOrLocal, write, http.StatusOK, s.access.ResetPassword},

		{http.MethodPost, "/v1/queues", user, write, http.StatusCreated, s.queues.CreateQueue},
		{http.MethodGet, "/v1/queues", user, read, http.StatusOK, s.queues.ListQueues},
		{http.MethodGet, "/v1/queues/:name", user, read, http.StatusOK, s.queues.GetQueue},
		{http.MethodPatch, "/v1/queues/:name", user, write, http.StatusOK, s.queues.UpdateQueue},
		{http.MethodDelete, "/v1/queues/:name", user, write, http.StatusNoContent, s.queues.DeleteQueue},
		{http.MethodDelete, "/v1/queues/:name/if-empty", user, write, http.StatusNoContent, s.queues.DeleteEmptyQueue},
		{http.MethodDelete, "/v1/queues/:name/if-unused", user, write, http.StatusNoContent, s.queues.DeleteUnusedQueue},
		{http.MethodPost, "/v1/queues/:name/purge", user, write, http.StatusOK, s.queues.PurgeQueue},
		{http.MethodGet, "/v1/queues/:name/groups", user, read, http.StatusOK, s.queues.ListGroups},
		{http.MethodGet, "/v1/queues/:name/workers", user, read, http.StatusOK, s.queues.ListWorkers},
		{http.MethodGet, "/v1/workers", user, read, http.StatusOK, s.queues.ListProcesses},
		{http.MethodGet, "/v1/jobs", user, read, http.StatusOK, s.jobs.FindJobs},
		{http.MethodPost, "/v1/erasures", user, write, http.StatusOK, s.jobs.Erase},
		{http.MethodGet, "/v1/history", user, read, http.StatusOK, s.queues.ShowHistory},
		{http.MethodPost, deploymentsPath, user, write, http.StatusOK, s.queues.Deploy},

		{http.MethodGet, "/v1/quotas", user, read, http.StatusOK, s.queues.ListQuotas},
		{http.MethodPatch, "/v1/quotas/:prefix", admin, write, http.StatusOK, s.queues.PutQuota},
		{http.MethodDelete, "/v1/quotas/:prefix", admin, write, http.StatusNoContent, s.queues.DeleteQuota},

		{http.MethodGet, "/v1/tasks", user, read, http.StatusOK, s.jobs.ListTasks},
		{http.MethodPatch, "/v1/tasks/:id", user, write, http.StatusOK, s.jobs.UpdateTask},
		{http.MethodDelete, "/v1/tasks/:id", user, write, http.StatusNoContent, s.jobs.CancelTask},

		{http.MethodPost, "/v1/schedules", user, write, http.StatusCreated, s.schedules.CreateSchedule},
		{http.MethodGet, "/v1/schedules", user, read, http.StatusOK, s.schedules.ListSchedules},
		{http.MethodGet, "/v1/schedules/:name", user, read, http.StatusOK, s.schedules.GetSchedule},
		{http.MethodPatch, "/v1/schedules/:name", user, write, http.StatusOK, s.schedules.UpdateSchedule},
		{http.MethodDelete, "/v1/schedules/:name", user, write, http.StatusNoContent, s.schedules.DeleteSchedule},
		{http.MethodPost, "/v1/schedules/:name/run", user, write, http.StatusOK, s.schedules.RunSchedule},
		{http.MethodGet, "/v1/schedules/:name/available", user, read, http.StatusNoContent, s.schedules.CheckScheduleName},
		{http.MethodPost, "/v1/queues/:name/schedules", user, write, http.StatusOK, s.schedules.PutCustomerSchedule},
		{http.MethodGet, "/v1/queues/:name/schedules", user, read, http.StatusOK, s.schedules.ListCustomerSchedules},
		{http.MethodDelete, "/v1/queues/:name/schedules", user, write, http.StatusOK, s.schedules.DeleteCustomerSchedule},

		{http.MethodPost, "/v1/sets", user, write, http.StatusCreated, s.jobs.CreateSet},
		{http.MethodGet, "/v1/sets", user, read, http.StatusOK, s.jobs.ListSets},
		{http.MethodGet, "/v1/sets/:name", user, read, http.StatusOK, s.jobs.GetSet},
		{http.MethodDelete, "/v1/sets/:name", user, write, http.StatusOK, s.jobs.DeleteSet},
		{http.MethodPost, "/v1/sets/:name/seal", user, write, http.StatusOK, s.jobs.SealSet},

		{http.MethodPost, messagePath, user, write, http.StatusOK, s.act},
		{http.MethodGet, "/v1/stream", user, read, http.StatusSwitchingProtocols, s.openStream},

		{http.MethodGet, "/v1/cluster", userHere, read, http.StatusOK, s.cluster.ViewCluster},
		{http.MethodGet, "/v1/cluster/callers", admin, read, http.StatusOK, s.cluster.ListCallers},
		{http.MethodDelete, "/v1/cluster/members/:name", admin, write, http.StatusNoContent, s.cluster.RemoveMember},
		{http.MethodPost, "/v1/cluster/leader", admin, write, http.StatusOK, s.cluster.TransferLeadership},
		{http.MethodPost, "/v1/cluster/resume", admin, write, http.StatusOK, s.cluster.ResumeCluster},
		{http.MethodPost, "/v1/cluster/advance", user, write, http.StatusOK, s.cluster.AdvanceClock},
		{http.MethodPost, "/v1/cluster/rotate-keys", admin, write, http.StatusOK, s.cluster.RotateKeys},
		{http.MethodPost, "/v1/cluster/join-tokens", admin, write, http.StatusCreated, s.cluster.CreateJoinToken},
		{http.MethodGet, "/v1/cluster/join-tokens", admin, read, http.StatusOK, s.cluster.ListJoinTokens},
		{http.MethodDelete, "/v1/cluster/join-tokens/:id", admin, write, http.StatusNoContent, s.cluster.RevokeJoinToken},
		{http.MethodGet, "/v1/audit", admin, read, http.StatusOK, s.access.ListAudit},
		{http.MethodGet, "/v1/backup", userHere, read, http.StatusOK, s.cluster.DownloadBackup},
		{http.MethodGet, "/livez", public, read, http.StatusOK, s.cluster.Livez},
		{http.MethodGet, "/readyz", public, read, http.StatusOK, s.cluster.Readyz},
		{http.MethodGet, "/metrics", public, read, http.StatusOK, s.showMetrics}, // checks the caller itself
		{http.MethodGet, "/openapi.json", public, read, http.StatusOK, s.showOpenAPI},
		{http.MethodGet, "/docs", public, read, http.StatusOK, s.showDocs},
		{http.MethodGet, "/docs/:file", public, read, http.StatusOK, s.showDocsFile},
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
	unknown, queues, pages := s.serve(&route{handler: other}), s.serve(sqsRoute(s)), s.serve(consoleRoute(s))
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
	e.NoMethod(s.serve(&route{handler: s.wrongMethod}))
	return e
}

func (s *Server) unknownPath(_ context.Context, r *api.Request) (any, error) {
	if r.HTTP.URL.Path == "/v1/quotas/" && r.HTTP.Method != http.MethodGet {
		return nil, queue.CheckQuotaPrefix("")
	}
	if queueURL.MatchString(r.HTTP.URL.Path) {
		return sqs.WithoutAction(s.sqsRequest(r)), nil
	}
	return nil, &errcode.Error{Code: apierror.CodeNotFound,
		Detail: "There is nothing at this path. The API's paths begin with /v1; its document lists them."}
}

// tooManyConnections rejects a request that arrives while all connections are busy.
func (s *Server) tooManyConnections(context.Context, *api.Request) (any, error) {
	return nil, &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"All %d connections of this node are busy. Retry later or use another node.", s.limits.Connections)}
}

func (s *Server) wrongMethod(_ context.Context, r *api.Request) (any, error) {
	return nil, &errcode.Error{Code: apierror.CodeMethodNotAllowed,
		Detail: "This path does not take " + decode.Clip(r.HTTP.Method) + "; the Allow header lists what it takes."}
}

// action is an Action of POST /v1/queue/{name}.
type action struct {
	name    string
	handler handler
}

// actions returns all Actions. The handlers of those that are newer than the original API reject
// unknown fields.
func actions(s *Server) []action {
	return []action{
		{"SendMessage", s.jobs.SendMessage},
		{"ReceiveMessage", s.jobs.ReceiveMessage},
		{"DeleteMessage", s.jobs.DeleteMessage},
		{"SendMessageBatch", s.jobs.SendMessageBatch},
		{"DeleteMessageBatch", s.jobs.DeleteMessageBatch},
		{"ChangeMessageVisibility", s.jobs.ChangeMessageVisibility},
		{"ChangeMessageVisibilityBatch", s.jobs.ChangeMessageVisibilityBatch},
		{"ReturnMessage", s.jobs.ReturnMessage},
		{"ReturnMessageBatch", s.jobs.ReturnMessageBatch},
		{"PeekMessage", s.jobs.PeekMessage},
		{"SampleMessages", s.jobs.SampleMessages},
		{"SignalMessage", s.jobs.SignalMessage},
		{"StopMessage", s.jobs.StopMessage},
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
func (s *Server) act(ctx context.Context, r *api.Request) (any, error) {
	in := wire.ActionRequest{Action: firstField(r.Body, "Action")}
	if s.actions[in.Action] == nil {
		if err := in.Find(r.Body); err != nil {
			return nil, err
		}
	}
	carryOut, ok := s.actions[in.Action]
	if !ok {
		return nil, s.unknownAction()
	}
	r.Action = in.Action
	if err := api.CheckQueueInPath(r); err != nil {
		return nil, err
	}
	return carryOut(ctx, r)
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
	return &errcode.Error{Code: errcode.Invalid, Detail: "Action must be one of " + strings.Join(known, ", ") + "."}
}
