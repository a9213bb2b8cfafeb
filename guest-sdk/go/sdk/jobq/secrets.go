package jobq

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// secretWords are the parts of a name that mark a credential. An HTTP client's error often contains the request, with
// its credentials. The JavaScript and Python SDKs leave out the same names.
var secretWords = []string{
	"authorization", "cookie", "password",
	"apikey", "api-key", "api_key",
	"accesstoken", "access-token", "access_token",
	"authtoken", "auth-token", "auth_token",
	"securitytoken", "security-token", "security_token",
}

// isSecret reports whether a field with this name and value must not be stored. Numbers and booleans never are secret.
func isSecret(name string, value json.RawMessage) bool {
	name = strings.ToLower(name)
	isInName := func(word string) bool { return strings.Contains(name, word) }
	canBeSecret := bytes.ContainsAny(value[:1], `"[{`)
	return canBeSecret && (name == "auth" || slices.ContainsFunc(secretWords, isInName))
}

// withoutSecrets returns the output of json.Marshal without the secret members of its objects, at any depth. A value
// without secrets keeps the order of its members, which a field of the type json.RawMessage would show.
func withoutSecrets(text json.RawMessage) json.RawMessage {
	var members map[string]json.RawMessage
	var items []json.RawMessage
	hasSecrets := false
	switch {
	case text[0] == '{' && json.Unmarshal(text, &members) == nil:
		for name, value := range members {
			if isSecret(name, value) {
				delete(members, name)
			} else {
				members[name] = withoutSecrets(value)
			}
			hasSecrets = hasSecrets || !bytes.Equal(members[name], value)
		}
		if hasSecrets {
			return mustMarshal(members)
		}
	case text[0] == '[' && json.Unmarshal(text, &items) == nil:
		for index, item := range items {
			items[index] = withoutSecrets(item)
			hasSecrets = hasSecrets || !bytes.Equal(items[index], item)
		}
		if hasSecrets {
			return mustMarshal(items)
		}
	}
	return text
}
