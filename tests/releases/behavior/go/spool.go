// A producer that falls back to its spool.
package main

import (
	"os"
	"time"

	"kathikon"
)

func init() {
	producers["spool"] = kathikon.Config{URL: os.Getenv("CLOSED_URL"), Spool: "spool", Timeout: 100 * time.Millisecond}
}
