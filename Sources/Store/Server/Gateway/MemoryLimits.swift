import ClusterClient
import Gateway
import HTTPWire
import Records

// Limits the total memory of connections, and chooses which to evict.
//
// The largest connection is closed. Reserving declared lengths instead would let anybody declare
// bodies, send none, and keep others out. Bulk posts show their token in the head, so they do reserve:
// twice their length, or twice the limit while a chunked or gzip body arrives. An admitted one is
// closed only if it stalls while others need room. Otherwise each newcomer would end the upload that is
// nearest to its end.

extension GatewayServer {
    /// Counts what the connection holds. When all of them hold too much, the one that holds most goes; a
    /// client that sends its request and reads its answer holds little, and for a short time.
    func countHeld(_ connection: ClientConnection, now: Instant) {
        countQuery(connection, now: now)
        let held =
            connection.isClosed ? 0 : max(connection.memoryBytes, connection.bulkReservation ?? 0)
        if connection.bulkReservation == nil {
            heldBytes += held - connection.heldBytes
        } else {
            bulkBytes += held - connection.heldBytes
        }
        connection.heldBytes = held
        while bulkBytes > configuration.memory.bulkBytes, closeStalledBulk(now: now) {}
        while heldBytes > configuration.memory.connectionBytes {
            var largest: ClientConnection?
            for case let other? in slots
            where other.bulkReservation == nil && other.heldBytes > largest?.heldBytes ?? 0 {
                largest = other
            }
            guard let largest else { return }
            shed(largest, now: now)
        }
    }

    /// Keeps the searches and counts of all loops within their limit. Only one that has grown can have
    /// exceeded it, so ending that one or a larger one of this loop is enough.
    private func countQuery(_ connection: ClientConnection, now: Instant) {
        let held = connection.read.map { $0.isStream ? 0 : $0.heldBytes } ?? 0
        let growth: Int = held - connection.queryBytes
        guard growth != 0 else { return }
        configuration.queryMemory.add(growth)
        connection.queryBytes = held
        let limit: Int = configuration.queryByteLimit
        guard growth > 0, configuration.queryMemory.heldBytes > limit else { return }
        guard held <= limit else {
            let message: String =
                "This query needs more than the gateway's \(limit >> 20) MiB for queries. Narrow it, "
                + "ask for fewer rows, attributes or buckets, or raise --query-memory-mib."
            let refusal = Refusal(.invalidParam, message, reason: .queryMemory)
            return breakOff(
                connection, refusal, on: connection.read?.surface ?? .native, hasBegun: false,
                now: now)
        }
        var largest: ClientConnection = connection
        for case let other? in slots where other.queryBytes > largest.queryBytes { largest = other }
        let message =
            "The gateway's memory for queries is in use. Send it again, or raise --query-memory-mib."
        shed(largest, Refusal(.notReady, message, reason: .queryMemory), now: now)
    }

    /// The connection's request is over, or becomes a bulk one: what it holds is counted anew.
    func forgetHeld(_ connection: ClientConnection) {
        if connection.bulkReservation == nil {
            heldBytes -= connection.heldBytes
        } else {
            bulkBytes -= connection.heldBytes
        }
        connection.heldBytes = 0
        if connection.queryBytes > 0 { configuration.queryMemory.add(-connection.queryBytes) }
        connection.queryBytes = 0
        connection.bulkReservation = nil
    }

    /// Memory for a bulk request: its body, and as much again for its response.
    static func reservation(forBody byteCount: Int) -> Int { 2 * byteCount }

    /// Reserves memory for a bulk request whose body has at most `byteCount` bytes. Returns false if
    /// there is none. A request leaves its own size free, so that large ones cannot lock out small ones.
    func reserveBulk(_ byteCount: Int, for connection: ClientConnection, now: Instant) -> Bool {
        let reservation = Self.reservation(forBody: byteCount)
        forgetHeld(connection)
        while bulkBytes + reservation + byteCount > configuration.memory.bulkBytes {
            guard closeStalledBulk(now: now) else { return false }
        }
        connection.bulkReservation = reservation
        connection.heldBytes = reservation
        bulkBytes += reservation
        return true
    }

    /// Closes a bulk request whose client has stalled. Returns false if there is none.
    private func closeStalledBulk(now: Instant) -> Bool {
        for case let other? in slots
        where other.bulkReservation != nil && other.http.isStalled(now: now.nanoseconds) {
            shed(other, now: now)
            return true
        }
        return false
    }

    /// Takes back what is kept for a client. One that searches is told to come again.
    private func shed(
        _ connection: ClientConnection,
        _ refusal: Refusal = Refusal(.notReady, reason: .overloaded), now: Instant
    ) {
        metrics.shedConnections += 1
        guard let read = connection.read, !read.isStream else { return close(connection, now: now) }
        breakOff(connection, refusal, on: read.surface, hasBegun: false, now: now)
    }

    /// Makes room for a connection: the longest idle one is closed, or, when none is idle, the one
    /// that has been at its request for longest. An admitted bulk request is closed only if it has
    /// stalled. False when there is no such connection.
    func makeRoom(now: Instant) -> Bool {
        guard let connection = takeLongestIdle() ?? findLongestWaiting(now: now) else {
            return false
        }
        shed(connection, now: now)
        return true
    }

    /// From the last search. Whoever has become idle since then has been so for a shorter time.
    private func takeLongestIdle() -> ClientConnection? {
        while let (token, since) = idleConnections.popLast() {
            guard let slot = slotOfToken[token], let connection = slots[slot] else { continue }
            if connection.http.isIdle, connection.http.awaitsSince == since { return connection }
        }
        return nil
    }

    /// Looks at all connections, and remembers the idle ones.
    private func findLongestWaiting(now: Instant) -> ClientConnection? {
        var unfinished: (connection: ClientConnection, since: UInt64)?
        for case let connection? in slots {
            guard let since = connection.http.awaitsSince else { continue }
            if connection.http.isIdle {
                idleConnections.append((connection.token, since))
            } else if since < unfinished?.since ?? .max,
                connection.bulkReservation == nil || connection.http.isStalled(now: now.nanoseconds)
            {
                unfinished = (connection, since)
            }
        }
        idleConnections.sort { ($0.since, $0.token) > ($1.since, $1.token) }
        return takeLongestIdle() ?? unfinished?.connection
    }
}
