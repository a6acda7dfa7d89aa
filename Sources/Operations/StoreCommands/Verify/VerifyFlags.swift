import Bytes
import CommandLine
import Records
import Transparency

/// The flags by which the caller of `daybook verify` demands more than a valid file.
enum VerifyFlags {
    static let all: [Flag] = [
        .toggle("strict", "fail if anything about the events is not proven"),
        // These have variables of their own: `gateway` and `export` take other values by the same names.
        .repeated(
            "witness", "KEY", "fail unless this witness has signed the checkpoint; may be repeated",
            variable: "DAYBOOK_VERIFY_WITNESS"),
        .value(
            "recorded-since", "TIME", "fail unless the export's period starts at or before TIME",
            variable: "DAYBOOK_VERIFY_RECORDED_SINCE"),
        .value(
            "recorded-until", "TIME", "fail unless the export's period ends at or after TIME",
            variable: "DAYBOOK_VERIFY_RECORDED_UNTIL"),
    ]

    private static let keyAdvice: String =
        "pass Daybook's public key, as in --key \"$(cat log.vkey)\". "
        + "To get it: curl -H \"Authorization: Bearer TOKEN\" -o log.vkey "
        + "ADDRESS/tlog/vkey"

    /// The keys of `--key` and `--witness`.
    static func keys(_ arguments: Arguments) throws(UsageError) -> TrustedKeys {
        guard let text = arguments.value("key") else {
            throw UsageError("--key is missing: \(keyAdvice)")
        }
        var witnesses: [LogKey] = []
        for text in arguments.all("witness") {
            guard let key = LogKey(text, type: Cosignature.keyType) else {
                throw UsageError(
                    "--witness takes a witness's public key, such as "
                        + "witness.example.org/w1+5b593d9c+BP…, not \"\(Printable.text(text))\"")
            }
            if !witnesses.contains(key) { witnesses.append(key) }
        }
        return TrustedKeys(log: try LogKey(flag: text), witnesses: witnesses)
    }

    /// The value of `--recorded-since` or `--recorded-until`.
    static func time(_ name: String, _ arguments: Arguments) throws(UsageError) -> Timestamp? {
        guard let text = try arguments.time(name) else { return nil }
        guard let time = ExactTime.timestamp(Array(text.utf8)) else {
            throw UsageError(
                "--\(name) takes a time such as 2026-11-01 or 2026-11-01T00:00:00+01:00, "
                    + "not \"\(Printable.text(text))\"")
        }
        return time
    }

    /// An export or a proof has its own checkpoint, and must not seem to be tied to another.
    static func refuseCheckpoint(_ arguments: Arguments) throws(UsageError) {
        for name in ["checkpoint", "tree"] where arguments.value(name) != nil {
            throw UsageError("--\(name) applies only to backups and data directories")
        }
    }

    /// Without a key nothing is compared with a checkpoint, and nothing may seem to have been.
    static func refuseCheckpointWithoutKey(_ arguments: Arguments) throws(UsageError) {
        for name in ["checkpoint", "tree"] where arguments.value(name) != nil {
            throw UsageError("--\(name) requires --key: \(keyAdvice)")
        }
    }

    /// Only an export has a period, and no other file may seem to have passed that check.
    static func refusePeriod(_ arguments: Arguments) throws(UsageError) {
        for name in ["recorded-since", "recorded-until"] where arguments.value(name) != nil {
            throw UsageError("--\(name) applies only to exports")
        }
    }
}
