#!/usr/bin/env bash
# Checks that imports only go down: cmd, httpd, auth, cluster, fsm, and that the Go client stays light.
# Prints every import that breaks a rule.
set -euo pipefail
cd "$(dirname "$0")/.."

module=$(go list -m)
go list -f '{{$p := .ImportPath}}{{range .Imports}}{{$p}} {{.}}{{"\n"}}{{end}}' ./... |
  awk -v module="$module" '
    BEGIN {
      # top-level folder -> the folders whose packages it may import
      allowed["fsm"] = "fsm"
      allowed["auth"] = "auth fsm internal"
      allowed["internal"] = "internal"
      allowed["client"] = "client internal"
      allowed["cluster"] = "cluster fsm"
      allowed["httpd"] = "httpd auth cluster fsm internal"
      allowed["cmd"] = "cmd httpd auth cluster fsm client internal"
      allowed["scripts"] = "scripts cluster fsm"
      allowed["systemtest"] = "systemtest cmd client cluster internal"

      # package below cmd/fastqueue -> the others there that it may import, besides cli
      commands["cli"] = commands["admin"] = commands["queue"] = commands["task"] = ""
      commands["bench"] = commands["manifest/files"] = commands["relay"] = ""
      commands["manifest"] = "manifest/files"
      commands["job/follow"] = commands["job/progress"] = ""
      commands["schedule"] = "job"
      commands["job"] = "job/follow job/progress queue task"
      commands["find"] = commands["worker"] = "job queue"
      commands["node"] = "relay"
      commands["dev"] = "node relay"

      # package below cluster -> the others there that it may import; none may import cluster itself
      below["clusterpb"] = below["cron"] = below["logstore"] = ""
      below["internal/pressure"] = below["internal/probe"] = below["internal/turns"] = ""
      below["archive"] = "logstore"
      below["transport"] = "clusterpb internal/turns"
      below["replica"] = "clusterpb cron internal/turns logstore transport"
      below["backup"] = "archive internal/pressure replica"
      below["metrics"] = "replica"

      # package below httpd/internal -> the others below httpd that it may import
      parts["apierror"] = parts["cert"] = parts["quota"] = parts["sample"] = parts["streamtest"] = parts["traffic"] = ""
      parts["decode"] = "apierror"
      parts["metrics"] = "apierror traffic"
      parts["wire"] = "apierror decode quota"
      parts["stream"] = "apierror decode metrics quota traffic wire"
      parts["api"] = "apierror decode quota wire"
      parts["api/access"] = parts["api/schedule"] = "api apierror decode metrics wire"
      parts["api/cluster"] = "api apierror decode traffic wire"
      parts["api/job"] = "api apierror decode metrics quota sample wire"
      parts["api/queue"] = "api api/schedule apierror console decode plan wire"

      # package below client/internal -> the others there that it may import
      hidden["apicall"] = hidden["apphook"] = hidden["batchcall"] = hidden["cronzone"] = hidden["dryrun"] = hidden["joboutput"] = hidden["jsoncheck"] = hidden["retry"] = ""
      hidden["dial"] = hidden["stream"] = "retry"
      hidden["worker"] = "apphook batchcall retry stream"

      # package below fsm -> the others there that it may import, besides fsmpb, store, limits and errcode. None imports fsm itself
      machine["fsmpb"] = machine["history"] = machine["memory"] = machine["watchdog"] = machine["store/storepb"] = ""
      machine["limits"] = machine["rights"] = machine["jobid"] = machine["setting"] = machine["internal/codec"] = ""
      machine["store"] = "memory store/storepb watchdog"
      machine["errcode"] = "jobid rights"
      machine["versions"] = "internal/codec"
      machine["internal/txn"] = "internal/codec"
      machine["internal/jobstate"] = machine["internal/idempotency"] = "internal/codec internal/txn"
      machine["internal/queuestate"] = "internal/codec internal/jobstate setting"
      machine["internal/published"] = "history internal/jobstate internal/queuestate"
      machine["access"] = "internal/codec internal/txn rights versions"
      machine["audit"] = "internal/codec internal/txn jobid rights"
      machine["internal/quota"] = "access internal/codec internal/jobstate internal/queuestate internal/txn rights versions"
      machine["internal/schedule"] = "access internal/codec internal/queuestate internal/quota internal/txn versions"
      machine["query"] = "access history internal/codec internal/jobstate internal/published internal/queuestate jobid rights versions"
      machine["internal/verify"] = machine["query"] " audit internal/idempotency internal/txn query setting"

      # package -> other imports that it must not have
      forbidden["fsm"] = "^(net|net/.*|os|os/.*|math/rand.*|crypto/rand|github.com/gin-gonic/gin)$"
      for (part in machine) if (part !~ /^(fsmpb|history|memory|store|watchdog)/) forbidden["fsm/" part] = forbidden["fsm"]
      forbidden["fsm/store"] = "^(net|net/.*|os/.*|math/rand.*|crypto/rand|github.com/gin-gonic/gin)$"
      forbidden["cluster"] = "^github.com/hashicorp/raft$" # cluster/replica uses it
      forbidden["client/admin"] = "/client/(app|clienttest|internal/(dial|stream|worker))$" # it sends through internal/apicall
      forbidden["httpd"] = "/streamtest$" # only for tests
      forbidden["httpd/sqs"] = "/httpd/console$"
      forbidden["httpd/console"] = "/httpd/sqs$"
    }
    function reject(reason) { print reason; bad = 1 }
    {
      from = substr($1, length(module) + 2)
      folder = from
      sub("/.*", "", folder)
      if (!(folder in allowed)) reject(folder " has no rule in scripts/imports.sh")
      if (index($2, module "/") == 1) {
        to = substr($2, length(module) + 2)
        sub("/.*", "", to)
        if (index(" " allowed[folder] " ", " " to " ") == 0) reject($1 " must not import " $2)
      }
      if (from ~ "^fsm/") {
        part = substr(from, length("fsm/") + 1)
        if (!(part in machine)) reject(from " has no rule in scripts/imports.sh")
        else if (index($2, module "/fsm") == 1) {
          to = substr($2, length(module "/fsm/") + 1)
          if (to == "" || index(" fsmpb store limits errcode " machine[part] " ", " " to " ") == 0) reject($1 " must not import " $2)
        }
      }
      if (from ~ "^cmd/fastqueue/") {
        command = substr(from, length("cmd/fastqueue/") + 1)
        if (!(command in commands)) reject(from " has no rule in scripts/imports.sh")
        else if (index($2, module "/cmd/fastqueue/") == 1) {
          to = substr($2, length(module "/cmd/fastqueue/") + 1)
          if (index(" cli " commands[command] " ", " " to " ") == 0) reject($1 " must not import " $2)
        }
      }
      if (from ~ "^cluster/") {
        part = substr(from, length("cluster/") + 1)
        if (!(part in below)) reject(from " has no rule in scripts/imports.sh")
        else if (index($2, module "/cluster") == 1) {
          to = $2 == module "/cluster" ? "cluster" : substr($2, length(module "/cluster/") + 1)
          if (index(" " below[part] " ", " " to " ") == 0) reject($1 " must not import " $2)
        }
      }
      if (from ~ "^httpd/internal/") {
        part = substr(from, length("httpd/internal/") + 1)
        if (!(part in parts)) reject(from " has no rule in scripts/imports.sh")
        else if (index($2, module "/httpd") == 1) {
          to = $2
          sub(".*/httpd/(internal/)?", "", to)
          if (index(" " parts[part] " ", " " to " ") == 0) reject($1 " must not import " $2)
        }
      }
      if (from ~ "^client/internal/") {
        part = substr(from, length("client/internal/") + 1)
        if (!(part in hidden)) reject(from " has no rule in scripts/imports.sh")
        else if (index($2, module "/client") == 1) {
          to = $2
          sub(".*/client/internal/", "", to)
          if (index(" " hidden[part] " ", " " to " ") == 0) reject($1 " must not import " $2)
        }
      }
      if (from in forbidden && $2 ~ forbidden[from]) reject($1 " must not import " $2)
    }
    END { exit bad }'

# "go mod tidy" downloads what a user's imports need, and what their tests need, with any build tag
# and on any system. So this rule reads all files of the client and of the internal packages it uses.
light="$module/(client|internal/(quickjson|rawframe|version))"
light+='|github.com/coder/websocket'
find client internal/{quickjson,rawframe,version} -name testdata -prune -o -name '*.go' -exec awk -v light="^($light)(/|\$)" '
  FNR == 1 { inHeader = 1 }
  /^(const|func|type|var) / { inHeader = 0 }
  inHeader && /^(import |\t)([^ \/]+ )?"/ {
    split($0, quoted, "\"")
    isStandard = quoted[2] !~ "^[^/]*[.]"
    if (!isStandard && quoted[2] !~ light) {
      print FILENAME " must not import " quoted[2] ": users of the client would download its modules"
      bad = 1
    }
  }
  END { exit bad }' {} +
