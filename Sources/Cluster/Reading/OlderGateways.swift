import PeerWire

// Converts the requests of older gateways. Remove it with `PageRequest` once they can no longer
// connect.

extension SliceRequest {
    init(_ page: PageRequest) {
        self.init(
            from: page.from, until: page.until, form: .rows, byteLimit: page.byteLimit,
            filter: page.filter)
        waits = page.waits
    }
}
