package kathikon

// Logger receives the log messages of a worker or a client. *slog.Logger implements it.
type Logger interface {
	Info(text string, args ...any)
	Warn(text string, args ...any)
	Error(text string, args ...any)
}

// guardedLogger keeps a panic in the application's logger from stopping the worker.
type guardedLogger struct{ inner Logger }

// guardLogger returns a Logger that never panics. If inner is nil, it uses the default logger.
func guardLogger(inner Logger) Logger { return guardedLogger{inner} }

func (g guardedLogger) Info(text string, args ...any)  { g.write(Logger.Info, text, args) }
func (g guardedLogger) Warn(text string, args ...any)  { g.write(Logger.Warn, text, args) }
func (g guardedLogger) Error(text string, args ...any) { g.write(Logger.Error, text, args) }

// write logs the message, and falls back to the default logger if the application's logger panics.
func (g guardedLogger) write(level func(Logger, string, ...any), text string, args []any) {
	if g.inner != nil {
		crash := guard(func() error { level(g.inner, text, args...); return nil })
		if crash == nil {
			return
		}
		args = append(args, "logger_error", crash)
	}
	_ = guard(func() error { level(defaultLogger(), text, args...); return nil }) // no other logger is left
}
