//go:build go1.21

package kathikon

import "log/slog"

func defaultLogger() Logger { return slog.Default() }
