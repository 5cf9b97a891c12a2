package cron

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for machines without time zones
)

// Zone returns a time zone by its name in the IANA database.
func Zone(name string) (*time.Location, error) {
	if name == "" || name == "Local" { // Go has other meanings for them
		return nil, errors.New("no time zone has this name")
	}
	return time.LoadLocation(name)
}

// irregularWords are the words in names of zones that are not a capital with small letters after it.
var irregularWords = strings.Fields(`ACT CDT CET CHAT CST EDT EET EST GB GMT HST IN LHI MDT MET MST NSW NZ
	PDT PRC PST ROC ROK SU UCT US UTC WET au es of
	BajaNorte BajaSur ComodRivadavia DeNoronha DumontDUrville EasterIsland McMurdo`)

// spellZone returns the name of a zone in the letter case of the database, which Go cannot list.
func spellZone(name string) string {
	spelled := word.ReplaceAllStringFunc(name, func(w string) string {
		for _, irregular := range irregularWords {
			if strings.EqualFold(w, irregular) {
				return irregular
			}
		}
		return strings.ToUpper(w[:1]) + strings.ToLower(w[1:])
	})
	if spelled != name {
		if _, err := Zone(spelled); err != nil {
			return name
		}
	}
	return spelled
}

// fixedZones have no daylight saving time. They begin at UTC-12, which has no city, in steps of an hour.
var fixedZones = strings.Fields(`- Pacific/Pago_Pago Pacific/Honolulu Pacific/Gambier Pacific/Pitcairn
	America/Phoenix America/Costa_Rica America/Panama America/Puerto_Rico America/Sao_Paulo America/Noronha
	Atlantic/Cape_Verde UTC Africa/Lagos Africa/Johannesburg Asia/Riyadh Asia/Dubai Asia/Karachi Asia/Dhaka
	Asia/Bangkok Asia/Shanghai Asia/Tokyo Australia/Brisbane Pacific/Noumea Pacific/Tarawa
	Pacific/Tongatapu Pacific/Kiritimati`)

// CheckNewZone returns an *Error for a zone that exists, but is not what most people take it for.
// It is for a normalized zone that a schedule does not have yet, because stored zones stay.
func CheckNewZone(zone string) error {
	var reason string
	hours, _ := strconv.Atoi(strings.TrimPrefix(zone, "Etc/GMT"))
	switch folder, rest, _ := strings.Cut(zone, "/"); {
	case zone == "EST":
		reason = "has no daylight saving time. Write America/New_York, or America/Panama for UTC-5 all year"
	case zone == "MST":
		reason = "has no daylight saving time. Write America/Denver, or America/Phoenix for UTC-7 all year"
	case zone == "localtime" || zone == "posixrules":
		reason = "depends on the machine of each node. Write UTC, or a name such as Europe/Berlin"
	case folder == "posix" || folder == "right":
		reason = "depends on the machine of each node. Write " + rest
	case folder == "Etc" && hours != 0:
		var choices []string
		for _, offset := range []int{hours, -hours} {
			if i := offset + 12; i > 0 && i < len(fixedZones) {
				choices = append(choices, fmt.Sprintf("%s for UTC%+d", fixedZones[i], offset))
			}
		}
		reason = fmt.Sprintf("means UTC%+d, with the opposite sign. Write your city, such as %s", -hours, strings.Join(choices, " or "))
	default:
		return nil
	}
	return &Error{Field: "time_zone", Must: fmt.Sprintf("not be %.60s, which %s", zone, reason)}
}
