package setting

import "testing"

func TestASettingLosesItsPaddingAndOnePairOfQuotes(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "\ufeff \" a\t\"\r\n": "a", "'a'\v\f": "a", `"'a'"`: "'a'", `"a'`: `"a'`, `"`: `"`, `""`: "", `"a"b"`: `a"b`,
		"/srv/café": "/srv/café", "/srv/à": "/srv/à", "it’s\u00a0a": "it’s\u00a0a",
	} {
		if got, err := Clean("X", text); got != want || err != nil {
			t.Errorf("%q gives %q and %v", text, got, err)
		}
	}
}

func TestAnErrorNamesItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"“a”":           "X starts with the typographic quote U+201C; remove it",
		"'a» '":         "X ends with the typographic quote U+00BB; remove it",
		"a\u00a0":       "X ends with the invisible character U+00A0; remove it",
		"\ufeff\ufeffa": "X starts with the invisible character U+FEFF; remove it",
		"\xff\xfea\x00": "X contains a zero byte, as UTF-16 text does; save it as UTF-8",
		"caf\xe9":       "X is not valid UTF-8",
	} {
		if _, err := Clean("X", text); err == nil || err.Error() != want {
			t.Errorf("%q gives %v", text, err)
		}
	}
}
