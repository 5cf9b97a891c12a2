package query

import (
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// showsVersions reports whether commands can carry the versions that a read would show.
func (v *View) showsVersions() bool { return v.Cluster().GetLevel() >= versions.Level }

// quotasWithVersions adds the versions to a list that the caller owns.
func (v *View) quotasWithVersions(list *fsmpb.QuotaList) *fsmpb.QuotaList {
	if v.showsVersions() {
		for _, q := range list.Quotas {
			q.SettingsVersion = versions.OfQuota(q)
		}
	}
	return list
}

// issuersWithVersions returns a copy of the published issuers.
func (v *View) issuersWithVersions(published *fsmpb.IssuerList) *fsmpb.IssuerList {
	list := proto.CloneOf(published)
	if v.showsVersions() {
		for _, issuer := range list.GetIssuers() {
			issuer.SettingsVersion = versions.OfIssuer(issuer)
		}
	}
	return list
}
