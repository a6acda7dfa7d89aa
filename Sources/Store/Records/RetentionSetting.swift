package import Bytes

/// The cluster's schedule of compactions, which the log stores from `LogRules.v4` on. It overrides
/// the nodes' flags.
package struct RetentionSetting: Equatable, Sendable {
    /// The interval of scheduled compactions: one minute to 100,000 days.
    package static let intervalSeconds: ClosedRange<Int64> = 60...8_640_000_000

    /// The leader decides for each run whether it seals first.
    package let order: CompactionOrder
    package let intervalMicroseconds: UInt64

    package init(order: CompactionOrder, intervalMicroseconds: UInt64) {
        self.order = order
        self.intervalMicroseconds = intervalMicroseconds
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start: Int = cursor.offset
        order = try CompactionOrder(&cursor, bytes)
        intervalMicroseconds = try cursor.integer(bytes)
        let longest: UInt64 = UInt64(Self.intervalSeconds.upperBound) * 1_000_000
        guard order.isValid, (1...longest).contains(intervalMicroseconds) else {
            throw ByteDefect(offset: start)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        order.append(to: &bytes)
        bytes.append(littleEndian: intervalMicroseconds)
    }
}

extension CompactionOrder {
    /// Applications with a retention period of their own. More are refused.
    package static let applicationLimit: Int = 256
    package static let dayMicroseconds: UInt64 = 86_400_000_000
    /// The accepted policies, as error messages list them.
    package static let policySyntax: String = "latest, latest:DAYS, newer-than:DAYS or expire:DAYS"

    /// Whether the clock decides what goes.
    package var hasPeriod: Bool { policy.isByAge || keptMicroseconds > 0 }

    /// The policy as people write it, without the periods of applications.
    package var policyText: String {
        hasPeriod ? "\(policy.slug):\(keptMicroseconds / Self.dayMicroseconds)" : policy.slug
    }

    /// Whether it is a `latest` that `rules` cannot carry out: they know no period, and spare nothing for readers.
    package func needsUpgrade(from rules: LogRules, hasReaders: Bool) -> Bool {
        policy == .latest && !rules.compactsAroundReaders && (hasPeriod || hasReaders)
    }

    /// Whether people may order it: applications are sorted, distinct, and keep nothing longer than
    /// the cluster.
    package var isValid: Bool {
        policy != .erasures && applications.count <= Self.applicationLimit
            && applications.allSatisfy { $0.microseconds <= keptMicroseconds }
            && zip(applications, applications.dropFirst()).allSatisfy {
                $0.slug.utf8.lexicographicallyPrecedes($1.slug.utf8)
            }
    }
}
