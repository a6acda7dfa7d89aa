package import Bytes
package import Records

/// The heartbeat that each event loop of a gateway sends to the nodes that it hears.
package struct GatewayPresence: Equatable, Sendable {
    package static let periodNanoseconds: UInt64 = 500_000_000

    /// Random, and the same for all loops of one process.
    package let gateway: Identifier
    /// Less than `loopCount`.
    package let loop: UInt16
    package let loopCount: UInt16

    package init(gateway: Identifier, loop: UInt16 = 0, loopCount: UInt16 = 1) {
        self.gateway = gateway
        self.loop = loop
        self.loopCount = loopCount
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        gateway = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        loop = try cursor.integer(bytes)
        loopCount = try cursor.integer(bytes)
        guard loop < loopCount else { throw ByteDefect(offset: cursor.offset - 2) }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        gateway.append(to: &payload)
        payload.append(littleEndian: loop)
        payload.append(littleEndian: loopCount)
    }
}

/// How well a node could lead, as it tells its peers.
package struct LeaderFitness: Equatable, Sendable {
    /// Gateways that reach it in both directions, with all their loops.
    package var gateways: UInt16 = 0
    /// A majority of the voters agree on another time.
    package var isClockWrong: Bool = false
    /// It reaches enough voters to win an election.
    package var reachesMajority: Bool = true
    /// It has recently handed over on its own initiative.
    package var hasYielded: Bool = false

    package init(gateways: UInt16 = 0) { self.gateways = gateways }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        gateways = try cursor.integer(bytes)
        _ = try cursor.flag(bytes)  // Unused.
        isClockWrong = try cursor.flag(bytes)
        reachesMajority = try cursor.flag(bytes)
        hasYielded = try cursor.flag(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: gateways)
        for flag in [false, isClockWrong, reachesMajority, hasYielded] {
            payload.append(flag ? 1 : 0)
        }
    }
}

/// A node's fitness and wall clock, for one peer.
package struct FitnessReport: Equatable, Sendable {
    package let fitness: LeaderFitness
    package let clock: Timestamp
    /// The send time, on the sender's monotonic clock.
    package let sentAt: Instant
    /// `sentAt` of the receiver's latest report, or zero. `clock` was read after that moment.
    package let echo: Instant

    package init(fitness: LeaderFitness, clock: Timestamp, sentAt: Instant, echo: Instant) {
        self.fitness = fitness
        self.clock = clock
        self.sentAt = sentAt
        self.echo = echo
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        fitness = try LeaderFitness(&cursor, bytes)
        clock = Timestamp(microseconds: try cursor.integer(bytes))
        // Differences of clocks must not overflow.
        guard clock.microseconds.magnitude < 1 << 61 else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        sentAt = Instant(nanoseconds: try cursor.integer(bytes))
        echo = Instant(nanoseconds: try cursor.integer(bytes))
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        fitness.append(to: &payload)
        payload.append(littleEndian: clock.microseconds)
        payload.append(littleEndian: sentAt.nanoseconds)
        payload.append(littleEndian: echo.nanoseconds)
    }
}

/// The handovers that a node has begun on its own initiative since its start, by cause.
package struct HandoverCounts: Equatable, Sendable {
    package var forGateways: UInt32 = 0
    package var forClock: UInt32 = 0

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        forGateways = try cursor.integer(bytes)
        forClock = try cursor.integer(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: forGateways)
        payload.append(littleEndian: forClock)
    }
}
