import Bytes
import Crypto
package import JSON
import Linux

/// Requests with a random `Idempotency-Key`, so that a retry has no second effect.
package enum IdempotentRequest {
    package static func post(_ target: String, _ body: JSONObject) -> HTTPRequest {
        post(target, body.jsonBytes)
    }

    package static func post(_ target: String, _ body: [UInt8]) -> HTTPRequest {
        HTTPRequest(
            method: "POST", target: target, contentType: "application/json", body: body,
            headers: [key])
    }

    package static var key: (name: String, value: String) {
        ("Idempotency-Key", Hex.encode(RandomBytes.make(count: 16)))
    }
}
