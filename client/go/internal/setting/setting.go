// Package setting reads the text of settings as the node, the CLI and all other packages do. Its
// errors never show a value, which may be a secret.
package setting

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

const whitespace = " \t\r\n\v\f"

var (
	typographicQuote = regexp.MustCompile(`[\x{AB}\x{BB}\x{2018}-\x{201F}\x{2039}\x{203A}\x{300C}-\x{300F}]`)
	invisible        = regexp.MustCompile(`[\x{80}-\x{A0}\x{AD}\x{1680}\x{180E}\x{2000}-\x{200F}\x{2028}-\x{202F}\x{205F}-\x{206F}\x{3000}\x{FEFF}]`)
)

// Clean returns the text without a byte order mark, surrounding ASCII whitespace and one pair of
// ASCII quotes. It fails if the text is not UTF-8, or if the result starts or ends with a typographic
// quote or an invisible character.
func Clean(name, text string) (string, error) {
	if strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s contains a zero byte, as UTF-16 text does; save it as UTF-8", name)
	} else if !utf8.ValidString(text) {
		return "", fmt.Errorf("%s is not valid UTF-8", name)
	}
	text = strings.Trim(strings.TrimPrefix(text, "\ufeff"), whitespace)
	if last := len(text) - 1; last > 0 && text[0] == text[last] && (text[0] == '"' || text[0] == '\'') {
		text = strings.Trim(text[1:last], whitespace)
	}
	if first, _ := utf8.DecodeRuneInString(text); strayKind(first) != "" {
		return "", fmt.Errorf("%s starts with the %s %U; remove it", name, strayKind(first), first)
	}
	if last, _ := utf8.DecodeLastRuneInString(text); strayKind(last) != "" {
		return "", fmt.Errorf("%s ends with the %s %U; remove it", name, strayKind(last), last)
	}
	return text, nil
}

// strayKind returns the kind of a character that must not start or end a setting, or "" for any other.
func strayKind(character rune) string {
	switch text := string(character); {
	case typographicQuote.MatchString(text):
		return "typographic quote"
	case invisible.MatchString(text):
		return "invisible character"
	}
	return ""
}
