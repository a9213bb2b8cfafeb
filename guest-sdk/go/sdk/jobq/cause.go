package jobq

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

var errorType = reflect.TypeFor[error]()

// storedCause is an error in the chain of a failure, with what errors.As needs in order to rebuild it.
type storedCause struct {
	Type string `json:"type"`
	// Fields holds the exported fields of a struct. Any other type is stored whole, under the name "".
	Fields map[string]json.RawMessage `json:"fields,omitempty"`
}

// storedError is a field of the type error, which JSON alone can't restore.
type storedError struct {
	Message string         `json:"message"`
	Details failureDetails `json:"details"`
}

// causeLimits says how much of each cause is stored.
type causeLimits struct {
	// depth is the number of levels of errors in fields that are stored with their own fields, including the first.
	depth int
	// fieldSize is the size in bytes above which a field is left out.
	fieldSize int
}

// storeCauses returns the first error of each type in the chain of err, because errors.As finds only that one.
func storeCauses(err error, limits causeLimits) []storedCause {
	if limits.depth == 0 {
		return nil
	}
	var causes []storedCause
	add := func(cause storedCause) {
		if indexOfType(causes, cause.Type) < 0 {
			causes = append(causes, cause)
		}
	}
	walk(err, func(cause error) bool {
		if replayed, ok := cause.(*replayedError); ok {
			for _, stored := range replayed.details.Values {
				add(stored)
			}
		} else {
			add(storeCause(reflect.ValueOf(cause), limits))
		}
		return true
	})
	return causes
}

func storeCause(cause reflect.Value, limits causeLimits) storedCause {
	stored := storedCause{Type: typeName(cause.Type())}
	for name, field := range fieldsOf(cause) {
		text := marshalField(field, limits)
		if text != nil && !isSecret(name, text) && !isSecret(jsonName(cause, name), text) {
			stored.Fields = with(stored.Fields, name, text)
		}
	}
	return stored
}

// marshalField returns nil if the field can't be written as JSON, or is too large.
func marshalField(field reflect.Value, limits causeLimits) json.RawMessage {
	// A method of the field may panic, which must not replace the step's own error.
	defer func() { _ = recover() }()
	if field.Type() == errorType && !field.IsNil() {
		err := field.Interface().(error)
		limits.depth--
		message := err.Error()
		return mustMarshal(storedError{message[:min(len(message), limits.fieldSize)], detailsOf(err, limits)})
	}
	text, err := json.Marshal(field.Interface())
	if err != nil {
		return nil
	}
	text = withoutSecrets(text)
	if len(text) > limits.fieldSize {
		return nil
	}
	return text
}

// jsonName returns the name in the tag of a field of cause, or "".
func jsonName(cause reflect.Value, fieldName string) string {
	if fieldName == "" {
		return ""
	}
	field, _ := reflect.Indirect(cause).Type().FieldByName(fieldName)
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

// As rebuilds the first cause of the original error that has the type of target. An interface never matches, because
// Go can't look up a type by its name.
func (err *replayedError) As(target any) bool {
	destination := reflect.ValueOf(target).Elem()
	index := indexOfType(err.details.Values, typeName(destination.Type()))
	if index < 0 {
		return false
	}
	cause, ok := err.details.Values[index].rebuild(destination.Type())
	if ok {
		destination.Set(cause)
	}
	return ok
}

// rebuild returns false if the result would be unusable without the fields that weren't stored.
func (stored storedCause) rebuild(causeType reflect.Type) (reflect.Value, bool) {
	defer func() { _ = recover() }()
	cause := reflect.New(causeType).Elem()
	if causeType.Kind() == reflect.Pointer {
		cause.Set(reflect.New(causeType.Elem()))
	}
	for name, field := range fieldsOf(cause) {
		// The zero value of a type that isn't a struct would pass for the whole error.
		if !unmarshalField(stored.Fields[name], field) && name == "" {
			return reflect.Value{}, false
		}
	}
	// If this panics, the function returns false.
	_ = cause.Interface().(error).Error()
	return cause, true
}

// unmarshalField sets the field and returns true, unless text is missing or doesn't fit its type.
func unmarshalField(text json.RawMessage, field reflect.Value) bool {
	if field.Type() == errorType {
		var stored *storedError
		if json.Unmarshal(text, &stored) != nil || stored == nil {
			return false
		}
		field.Set(reflect.ValueOf(&replayedError{message: stored.Message, details: stored.Details}))
		return true
	}
	value := reflect.New(field.Type())
	if json.Unmarshal(text, value.Interface()) != nil {
		return false
	}
	field.Set(value.Elem())
	return true
}

// fieldsOf returns the parts of an error that are stored, by the names that they have in storedCause.Fields.
func fieldsOf(cause reflect.Value) map[string]reflect.Value {
	cause = reflect.Indirect(cause)
	if !cause.IsValid() {
		return nil
	}
	if cause.Kind() != reflect.Struct {
		return map[string]reflect.Value{"": cause}
	}
	fields := map[string]reflect.Value{}
	for _, field := range reflect.VisibleFields(cause.Type()) {
		// The fields of an embedded struct are visible themselves.
		isFlattened := field.Anonymous && field.Type.Kind() == reflect.Struct
		if !field.IsExported() || isFlattened || field.Tag.Get("json") == "-" {
			continue
		}
		if value, err := cause.FieldByIndexErr(field.Index); err == nil {
			fields[field.Name] = value
		}
	}
	return fields
}

func indexOfType(causes []storedCause, name string) int {
	return slices.IndexFunc(causes, func(cause storedCause) bool { return cause.Type == name })
}

// typeName includes the path of the package, because many packages have the same name.
func typeName(causeType reflect.Type) string {
	if causeType.Kind() == reflect.Pointer {
		return "*" + typeName(causeType.Elem())
	}
	return causeType.PkgPath() + "." + causeType.Name()
}
