package logstore

import ()

type write struct {
	at   int64
	data []byte
}
