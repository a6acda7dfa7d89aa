import PeerWire

// What gateways of the last release ask for. Goes with `PageRequest` once none of them can be connected.

extension SliceRequest {
    init(_ page: PageRequest) {
        self.init(
            from: page.from, until: page.until, form: .rows, byteLimit: page.byteLimit,
            filter: page.filter)
        waits = page.waits
    }
}
