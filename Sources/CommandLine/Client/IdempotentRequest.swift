import Bytes
import Crypto
import JSON
import Linux

/// Requests with a random `Idempotency-Key`, so that a retry has no second effect.
package enum IdempotentRequest {
    package static func post(_ target: String, _ members: [(StaticString, String)]) -> HTTPRequest {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        for (name, value) in members { object.member(name, value, to: &body) }
        object.close(to: &body)
        return post(target, body)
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
