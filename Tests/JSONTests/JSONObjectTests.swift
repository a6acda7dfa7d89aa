import JSON
import Testing

@Suite struct JSONObjectTests {
    @Test func `members keep their order, and nil is left out`() {
        let (absent, present): (String?, UInt32?) = (nil, 7)
        let object: JSONObject = [
            "first": absent, "z": "a\"\n", "n": present, "a": Int64.min, "null": absent.orNull,
            "some": present.orNull, "flag": present == nil ? true : nil, "max": UInt64.max,
        ]
        #expect(
            object.jsonText
                == #"{"z":"a\"\u000a","n":7,"a":-9223372036854775808,"null":null,"some":7,"#
                + #""max":18446744073709551615}"#)
    }

    @Test func `objects and arrays nest`() {
        let object: JSONObject = [
            "rows": [1, 2].map { JSONObject(["id": $0]) }, "none": [String](),
            "empty": JSONObject([:]), "raw": RawJSON("1.50"),
        ]
        #expect(object.jsonText == #"{"rows":[{"id":1},{"id":2}],"none":[],"empty":{},"raw":1.50}"#)
    }

    @Test func `joined objects have one comma between members`() {
        var object: JSONObject = [:]
        object += ["a": nil]
        object += ["b": true]
        object += [:]
        object.add("c\"", false)
        object += ["d": 1]
        #expect(object.jsonText == #"{"b":true,"c\"":false,"d":1}"#)
    }
}
