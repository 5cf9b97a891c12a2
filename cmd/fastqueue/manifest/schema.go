package manifest

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// Schema returns the JSON schema of a file. helps has descriptions by the name of a field, for fields without their own.
func Schema(helps map[string]string) []byte {
	sections := objectSchema([]field{remoteField}, nil).inner("properties")
	for _, k := range kinds {
		sections[k.section] = object{"type": "array", "items": objectSchema(k.fields, helps)}
	}
	b, _ := json.Marshal(object{ // all its types have JSON
		"$schema":              "http://json-schema.org/draft-07/schema#",
		"title":                "File for fastqueue apply",
		"type":                 "object",
		"properties":           sections,
		"patternProperties":    object{"^x-": object{"description": "A place for YAML anchors. It has no effect."}},
		"additionalProperties": false,
	}, json.Deterministic(true), jsontext.WithIndent("  "), jsontext.EscapeForHTML(true))
	return append(b, '\n')
}

func objectSchema(fields []field, helps map[string]string) object {
	properties, required := object{}, []string{}
	for _, f := range fields {
		s := f.schema(helps)
		s["description"] = cmp.Or(f.help, helps[f.name])
		if f.initial != nil {
			s["default"] = f.initial
		}
		if properties[f.name] = s; f.required {
			required = append(required, f.name)
		}
	}
	return object{"type": "object", "properties": properties, "required": required, "additionalProperties": false}
}

func (f field) schema(helps map[string]string) object {
	scalar := object{"type": []string{"string", "number", "boolean"}}
	switch f.form {
	case number:
		return object{"type": "integer", "minimum": f.min, "maximum": f.max}
	case seconds:
		return object{"type": []string{"integer", "string"}, "minimum": f.min, "maximum": f.max}
	case size, sizeLimit:
		return object{"type": []string{"integer", "string"}, "minimum": f.min, "maximum": f.max, "pattern": `^[0-9.]`}
	case toggle:
		return object{"type": "boolean"}
	case rightList:
		return object{"type": "array", "items": object{"type": "string", "pattern": `^(admin|backup|(look|send|receive|manage) [A-Za-z0-9._-]*\*?)$`}}
	case words:
		return object{"type": "array", "items": object{"type": "string"}}
	case nestedList:
		return object{"type": "array", "items": objectSchema(f.fields, helps)}
	case labels:
		return object{"type": "object", "additionalProperties": scalar}
	case attributes:
		return object{"type": "object", "additionalProperties": object{"anyOf": []object{scalar, objectSchema(f.fields, helps)}}}
	case nested:
		return objectSchema(f.fields, helps)
	}
	return object{"type": "string"}
}
