// Package setting describes the settings of a queue, and checks that they fit together.
//
// All lists the numbers and switches with their ranges and defaults. It is generated from
// scripts/settings/settings.yaml (setting_gen.go). setting.go reads, updates and checks settings, and
// kind.go says which of them a topic or a limiter can have. deploy_record.go keeps the record of deploys
// apart from the tags. The effects of the settings are in package fsm.
package setting
