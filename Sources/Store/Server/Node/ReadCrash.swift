import Linux
import PeerWire

/// Blames a crash on the read that caused it. To a gateway a crashed node looks like a killed one,
/// and it would send the read to the next node.
enum ReadCrash {
    /// Runs `body`; if this thread crashes in a read meanwhile, `send` gets the read's fingerprint.
    static func report<Value, Failure: Error>(
        by send: @escaping (ReadFingerprint) -> Void, during body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try CrashReport.withHook({ send(ReadFingerprint(value: $0)) }, during: body)
    }

    /// This thread works on `read` from now on; nil for none.
    static func blame(_ read: ReadFingerprint?) { CrashReport.setTag(read?.value) }

    static func blaming<Value>(_ read: ReadFingerprint?, _ work: () -> Value) -> Value {
        blame(read)
        defer { blame(nil) }
        return work()
    }
}
