import Crypto
import Linux
package import Records

// What commands take from the machine's clock and its random source.

extension Timestamp {
    package static var now: Timestamp { Timestamp(microseconds: Clock.wallMicroseconds()) }
}

extension Identifier {
    package static func random() -> Identifier {
        Identifier(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
    }
}
