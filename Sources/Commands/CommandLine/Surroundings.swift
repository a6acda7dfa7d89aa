import Crypto
import Linux
package import Records

// The current time and random identifiers, for commands.

extension Timestamp {
    package static var now: Timestamp { Timestamp(microseconds: Clock.wallMicroseconds()) }
}

extension Identifier {
    package static func random() -> Identifier {
        Identifier(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
    }
}
