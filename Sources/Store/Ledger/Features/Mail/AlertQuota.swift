import Bytes
import Records

// Invariants:
// - a period has at most `AlertLimits.ofRule` alerts, and so at most that many scripts
// - scripts are known by a keyed hash alone

/// Bounds of alerts after `MailReport.upgradeAlerts`. Quotas are for one rule and one
/// `MailLimits.alertPeriod`.
package enum AlertLimits {
    /// Alerts of one rule about one script in 10 minutes. Further ones are held back, with a notification.
    package static let ofScript: UInt32 = 100
    /// Alerts of one rule in 10 minutes after which only a script's first one is sent. A notification says so.
    package static let unrestricted: UInt32 = 300
    /// Alerts of one rule in 10 minutes. Further ones are held back.
    package static let ofRule: UInt32 = 500
    /// Stops that are remembered at least. A start that arrives later than that is watched.
    package static let stops: Int = 10_000
    /// Alerts that wait for one chat target; twice as many with PagerDuty's resolves. Further ones are dropped,
    /// with a notification.
    package static let owedToTarget: Int = 500
    /// Alerts that wait for all chat targets. Further ones are dropped, with a notification.
    package static let owedToTargets: Int = 2_000
    /// Microseconds that a target can ask to be left alone. A longer `Retry-After` is cut.
    package static let longestPause: Int = 3_600 * 1_000_000
}

/// The alerts of one rule in its present period.
struct AlertQuota: Equatable, Sendable {
    enum Verdict: Equatable {
        case owe
        /// Not owed. Only the first refusal of a script, or of the rule, has a reason to report.
        case refuse(reason: String?)
    }

    private struct Script: Equatable, Sendable {
        let key: UInt64
        /// One more than `AlertLimits.ofScript` once that was reported.
        var count: UInt32
    }

    let rule: String
    let endsAt: Timestamp
    private var count: UInt32 = 0
    private var isReported: Bool = false
    private var scripts: [Script] = []

    init(rule: String, at time: Timestamp) {
        self.rule = rule
        endsAt = time.advanced(byMicroseconds: MailLimits.alertPeriod)
    }

    /// Counts an alert of the script with this key.
    mutating func take(script key: UInt64) -> Verdict {
        let offset: Int? = scripts.firstIndex { $0.key == key }
        if let offset, scripts[offset].count >= AlertLimits.ofScript {
            guard scripts[offset].count == AlertLimits.ofScript else { return .refuse(reason: nil) }
            scripts[offset].count += 1
            return .refuse(
                reason: "no more alerts of this event's script before \(RFC3339.text(endsAt))")
        }
        guard count < (offset == nil ? AlertLimits.ofRule : AlertLimits.unrestricted) else {
            guard !isReported else { return .refuse(reason: nil) }
            isReported = true
            return .refuse(
                reason: "at most a script's first alert is sent before \(RFC3339.text(endsAt))")
        }
        count += 1
        if let offset {
            scripts[offset].count += 1
        } else {
            scripts.append(Script(key: key, count: 1))
        }
        return .owe
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        rule = try cursor.text(bytes)
        endsAt = try cursor.time(bytes)
        count = try cursor.integer(bytes)
        isReported = try cursor.flag(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let key: UInt64 = try cursor.integer(bytes)
            scripts.append(Script(key: key, count: try cursor.integer(bytes)))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: rule)
        bytes.append(littleEndian: endsAt.microseconds)
        bytes.append(littleEndian: count)
        bytes.append(isReported ? 1 : 0)
        bytes.append(littleEndian: UInt32(scripts.count))
        for script in scripts {
            bytes.append(littleEndian: script.key)
            bytes.append(littleEndian: script.count)
        }
    }
}
