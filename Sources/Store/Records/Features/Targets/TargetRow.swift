package import Bytes
package import Crypto

/// A target whose secret is in the directory. From `LogRules.v5` on.
package struct TargetRow: Equatable, Sendable {
    package let name: String
    package let kind: Sink.Kind
    package var secret: EncryptedSecret

    /// `text`: what a secret file would hold. `random`: as for `EncryptedSecret`.
    package init(name: String, kind: Sink.Kind, text: String, key: SecretKey, random: [UInt8]) {
        self.name = name
        self.kind = kind
        secret = EncryptedSecret(text, label: Self.label(name, kind), key: key, random: random)
    }

    /// nil if it cannot be read with this key.
    package func text(key: SecretKey?) -> String? {
        key.flatMap { secret.text(label: Self.label(name, kind), key: $0) }
    }

    private static func label(_ name: String, _ kind: Sink.Kind) -> String {
        "target \(kind.slug):\(name)"
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        name = try cursor.targetName(bytes)
        kind = try cursor.enumeration(bytes)
        guard kind.hasSecretURL else { throw ByteDefect(offset: cursor.offset - 1) }
        secret = try EncryptedSecret(&cursor, bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: name)
        bytes.append(kind.rawValue)
        secret.append(to: &bytes)
    }
}

extension ByteCursor {
    mutating func targetName(_ bytes: Span<UInt8>) throws(ByteDefect) -> String {
        let place = offset
        let name = try text(bytes)
        guard ChatTarget.isName(name) else { throw ByteDefect(offset: place) }
        return name
    }
}
