package import PeerWire

extension CountedRun {
    /// The duration of a run that a note has ended as `ok`, without a stop_time. Nodes send it as `running`.
    package static let withoutDuration: UInt64 = .max - 1

    /// It has a stop_time, so `duration` is its length.
    package var hasStopped: Bool { duration < Self.withoutDuration }
    /// A run whose notes say how it went has ended, with or without a stop.
    package var isOpen: Bool { duration == Self.running && !isFailed }
    package var hasSucceeded: Bool { duration != Self.running && !isFailed }
    /// It has succeeded, and `duration` is its length.
    var isTimedSuccess: Bool { hasStopped && !isFailed }
}
