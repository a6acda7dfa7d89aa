import ClusterClient
import Gateway
import HTTPWire
import Linux
import Records

// Unauthenticated clients and clients with large requests share a bounded part of each event loop
// iteration.
//
// - There are no turns by address, because behind a proxy all clients have the same one.
// - In one common queue, a flood of 1 MiB bodies would make a bulk request about ten times slower.
// - One post can bring two requests from every subscription's reader. A turn serves two such requests
//   at once, and the rest join the queue. So a crowd of readers gets larger pages, and does not delay
//   posts.
// - After such work the loop sleeps for some 50 µs, so that a waiting thread gets the processor.
//   `sched_yield` would let a thread of lowest priority run for 4 ms.

/// The queue of connections with long requests. Authenticated and unauthenticated connections are
/// served alternately, so a flood of unauthenticated requests cannot starve the others.
struct WaitingClients {
    /// Two queues: unauthenticated connections, then authenticated ones.
    private var lists: [[ClientConnection]] = [[], []]
    /// The index of the list that was served last.
    private var place = 0

    var isEmpty: Bool { lists[0].isEmpty && lists[1].isEmpty }

    mutating func append(_ connection: ClientConnection) {
        // A bulk request's token is checked before its body is read.
        let hasToken = connection.isIdentified || connection.bulkReservation != nil
        lists[hasToken ? 1 : 0].append(connection)
    }

    mutating func remove(_ connection: ClientConnection) {
        for place in lists.indices { lists[place].removeAll { $0 === connection } }
    }

    mutating func popFirst() -> ClientConnection? {
        place = lists[1 - place].isEmpty ? place : 1 - place
        return lists[place].isEmpty ? nil : lists[place].removeFirst()
    }
}

extension GatewayServer {
    /// Serves unauthenticated clients, then queued long requests, until their time budget for this
    /// event loop iteration is spent. Returns false if there was nothing to do.
    func serveOthers(_ ready: [Readiness], now: Instant) throws -> Bool {
        let end = now.advanced(byNanoseconds: GatewayLimits.turnNanoseconds)
        let hasUnidentified = ready.contains { $0.token == Self.unidentifiedToken }
        guard hasUnidentified || !waiting.isEmpty else { return false }
        var first: [Readiness] = []
        while hasUnidentified, Self.now < end {
            // The kernel lists the connection that has been ready for longest first.
            try unidentified.wait(timeoutNanoseconds: 0, limit: 1, into: &first)
            guard let event = first.first else { break }
            if event.token == Self.listenToken {
                acceptAll(now: now)
            } else {
                takeClient(event, limit: GatewayLimits.readBytesPerTurn, now: now)
            }
            flushQueued(now: now)
        }
        // Serve at least one queued connection, so that short requests cannot starve long ones.
        repeat {
            guard let next = waiting.popFirst() else { break }
            serve(next, now: now)
            flushQueued(now: now)
        } while Self.now < end
        return true
    }

    /// Counts a subscription's reader that has sent a request. A few are served at once in each turn.
    /// The others join the queue, so that a post waits for none of them, and their pages grow instead.
    func mustGiveWay(_ connection: ClientConnection) -> Bool {
        guard connection.givesWay else { return false }
        subscribersThisTurn += 1
        return subscribersThisTurn > Self.subscribersPerTurn
    }

    private static let subscribersPerTurn: Int = 2

    /// Adds the connection to the queue of long requests. Its socket is not read while it waits.
    func waitForTurn(_ connection: ClientConnection) {
        guard !connection.isWaiting, !connection.isClosed else { return }
        connection.isWaiting = true
        waiting.append(connection)
    }

    /// Does one piece of the connection's work.
    private func serve(_ connection: ClientConnection, now: Instant) {
        connection.isWaiting = false
        if connection.isOverdue(now: now) {
            expire(connection, now: now)
        } else if advancePiece(connection, now: now) {
            drive(connection, now: now)
        }
        queue(connection)
    }

    /// Does the connection's next step of decompressing, sending or reading. Returns false if it
    /// has closed.
    private func advancePiece(_ connection: ClientConnection, now: Instant) -> Bool {
        if connection.unpacking != nil {
            unpack(connection, now: now)
        } else if !connection.unsentBody.isEmpty {
            sendPiece(connection, now: now)
        } else if case .bulk = connection.exchange {
            continueBulk(connection, now: now)
        } else {
            return read(connection, limit: GatewayLimits.readBytesPerTurn, now: now)
        }
        return true
    }

    private func expire(_ connection: ClientConnection, now: Instant) {
        guard connection.socket.isReady else { return close(connection, now: now) }
        let requestID = connection.requestID
        connection.http.date = date.text
        if connection.http.expire(now: now.nanoseconds) == .requestTimeout {
            noteMalformed(connection, requestID, status: 408, now: now)
        }
    }

    /// Whether the connection can make progress now, without waiting for a socket event.
    func canGoOn(_ connection: ClientConnection) -> Bool {
        if connection.unpacking != nil { return true }
        if !connection.unsentBody.isEmpty {
            return connection.http.pendingOutput < GatewayLimits.replayOutputBytes
        }
        guard case .bulk(let bulk) = connection.exchange else {
            return connection.http.canGoOn
                || connection.http.wantsBytes && connection.socket.hasPending
        }
        return !bulk.awaitsReceipts && cluster.hasRoom
    }
}
