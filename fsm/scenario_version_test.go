package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// ifVersion reads the option if-version. The value "read" means the result of the last read-version.
func (s *scenario) ifVersion(a arguments) string {
	if a.options["if-version"] == "read" {
		return s.readVersion
	}
	return a.options["if-version"]
}

// readSettingsVersion remembers the version of an object as a query shows it.
func (s *scenario) readSettingsVersion(kind, name string) string {
	q := map[string]*fsmpb.Query{
		"queue":    {Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}},
		"queues":   {Op: &fsmpb.Query_ListQueues{ListQueues: &fsmpb.ListQueues{Details: true, Limit: 100}}},
		"schedule": {Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{Limit: 100}}},
		"user":     {Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{Limit: 100}}},
		"api-key":  {Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{Limit: 100}}},
		"quota":    {Op: &fsmpb.Query_ListQuotas{ListQuotas: &fsmpb.ListQuotas{}}},
		"issuer":   {Op: &fsmpb.Query_ListIssuers{ListIssuers: &fsmpb.ListIssuers{}}},
	}[kind]
	q.Principal = s.caller
	r := s.fsm.Query(q)
	s.readVersion = r.GetQueue().GetSettingsVersion() +
		versionIn(r.GetQueues().GetQueues(), (*fsmpb.QueueInfo).GetName, name) +
		versionIn(r.GetSchedules().GetSchedules(), (*fsmpb.Schedule).GetName, name) +
		versionIn(r.GetUsers().GetUsers(), (*fsmpb.User).GetName, name) +
		versionIn(r.GetApiKeys().GetApiKeys(), (*fsmpb.APIKey).GetName, name) +
		versionIn(r.GetQuotas().GetQuotas(), (*fsmpb.QuotaInfo).GetPrefix, name) +
		versionIn(r.GetIssuers().GetIssuers(), (*fsmpb.Issuer).GetName, name)
	if s.readVersion == "" {
		return "no version\n"
	}
	return "ok\n"
}

func versionIn[T interface{ GetSettingsVersion() string }](list []T, nameOf func(T) string, name string) string {
	for _, object := range list {
		if nameOf(object) == name {
			return object.GetSettingsVersion()
		}
	}
	return ""
}
