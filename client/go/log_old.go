//go:build !go1.21

package kathikon

import "log"

func usualLog() Logger { return printer{} }

// printer replaces log/slog, which requires Go 1.21.
type printer struct{}

func (printer) Info(text string, about ...any)  { write("INFO", text, about) }
func (printer) Warn(text string, about ...any)  { write("WARN", text, about) }
func (printer) Error(text string, about ...any) { write("ERROR", text, about) }

func write(level, text string, about []any) { log.Println(append([]any{level, text}, about...)...) }
