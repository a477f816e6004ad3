//go:build !go1.21

package kathikon

import "log"

func defaultLogger() Logger { return printer{} }

// printer replaces log/slog, which requires Go 1.21.
type printer struct{}

func (printer) Info(text string, args ...any)  { write("INFO", text, args) }
func (printer) Warn(text string, args ...any)  { write("WARN", text, args) }
func (printer) Error(text string, args ...any) { write("ERROR", text, args) }

func write(level, text string, args []any) { log.Println(append([]any{level, text}, args...)...) }
