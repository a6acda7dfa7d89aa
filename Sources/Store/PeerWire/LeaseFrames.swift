package import Bytes
package import Records

/// The payloads of `leaseRequests` and `leaseGrants`: items up to the end of the frame.
package enum LeaseFrames {
    package static func append(_ requests: ArraySlice<LeaseRequest>, to payload: inout [UInt8]) {
        for request in requests {
            request.change.append(to: &payload)
            payload.append(littleEndian: request.sentAt.nanoseconds)
        }
    }

    package static func requests(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [LeaseRequest] {
        var cursor = ByteCursor(payload)
        var requests: [LeaseRequest] = []
        while cursor.remaining > 0 {
            guard requests.count < LeaseChange.limit else {
                throw ByteDefect(offset: cursor.offset)
            }
            let change = try LeaseChange(&cursor, bytes)
            let sentAt = Instant(nanoseconds: try cursor.integer(bytes))
            requests.append(LeaseRequest(change, sentAt: sentAt))
        }
        return requests
    }

    package static func append(_ grants: [LeaseGrant], to payload: inout [UInt8]) {
        for grant in grants {
            grant.subject.append(to: &payload)
            payload.append(littleEndian: grant.createdAt.microseconds)
            grant.holder.append(to: &payload)
            payload.append(littleEndian: grant.sentAt.nanoseconds)
        }
    }

    package static func grants(
        _ payload: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [LeaseGrant] {
        var cursor = ByteCursor(payload)
        var grants: [LeaseGrant] = []
        while cursor.remaining > 0 {
            let subject = try LeaseSubject(&cursor, bytes)
            let createdAt = Timestamp(microseconds: try cursor.integer(bytes))
            let holder = Identifier(
                bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
            let sentAt = Instant(nanoseconds: try cursor.integer(bytes))
            grants.append(
                LeaseGrant(subject: subject, createdAt: createdAt, holder: holder, sentAt: sentAt))
        }
        return grants
    }
}
