import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// How many bytes of rows a replay asks for.
@Suite struct SliceSizeTests {
    /// Replies quickly so many times, and returns the KiB of each next request.
    private func sizes(_ count: Int, _ driver: inout ReplayDriver, end: UInt64 = 1_000) -> [UInt32]
    {
        var sizes: [UInt32] = []
        for _ in 0..<count {
            let sequence: UInt64 = driver.query?.slice.from.value ?? 0
            driver.replyWhileDrained(sequence, end: end)
            driver.step(.outputDrained)
            sizes.append((driver.query?.slice.byteLimit ?? 0) / 1_024)
        }
        return sizes
    }

    @Test(arguments: ["/v1/events", "/v1/export?format=ndjson"])
    func `slices of a fast client grow to a limit`(target: String) throws {
        var driver: ReplayDriver = try ReplayDriver.streaming(target)
        let found: [UInt32] = sizes(20, &driver)
        #expect(Array(found[..<4]) == [192, 288, 432, 512])
        #expect(found.max() == 512 && found.last == 512)
    }

    @Test func `only a fast client reads ahead, until the next post`() {
        var size = SliceSize()
        var now = Instant.zero
        func readsAhead(slices: Int, milliseconds: UInt64, end: UInt64 = 9) -> Bool {
            for _ in 0..<slices {
                now = now.advanced(byNanoseconds: milliseconds * 1_000_000)
                size.note(logEnd: Sequence(end), isDrained: true, now: now)
            }
            return size.readsAhead
        }
        let found = [
            readsAhead(slices: 2, milliseconds: 1), readsAhead(slices: 9, milliseconds: 20),
            readsAhead(slices: 2, milliseconds: 200), readsAhead(slices: 4, milliseconds: 1),
            readsAhead(slices: 1, milliseconds: 1, end: 10),
        ]
        #expect(found == [false, true, false, true, false])
    }

    @Test func `a post makes slices start small again`() throws {
        var driver = try ReplayDriver.streaming("/v1/events")
        _ = sizes(8, &driver)
        let afterPost = sizes(3, &driver, end: 1_001)
        #expect(afterPost == [128, 192, 288])
    }

    @Test func `a slow slice halves the size, and a client with waiting output gets no more`()
        throws
    {
        var driver = try ReplayDriver.streaming("/v1/events")
        _ = sizes(8, &driver)
        driver.wait(SliceSize.slowNanoseconds + 1)
        let slow = sizes(1, &driver)
        #expect(slow == [256])
        let actions = driver.reply([10], next: 11, end: 1_000)
        #expect(actions == ["write"])
        driver.step(.outputDrained)
        #expect(driver.query?.slice.byteLimit == SliceSize.byteLimit / 2)
    }

    @Test(arguments: [
        "/v1/export?format=csv", "/v1/export?format=ndjson&include_removed=true",
        "/v1/events?include_removed=true", "/v1/events?follow=true",
    ])
    func `other responses keep their slices`(target: String) throws {
        var driver: ReplayDriver = try ReplayDriver.streaming(target)
        let found: [UInt32] = sizes(12, &driver)
        #expect(found.max() == 128 && driver.query?.slice.from == Sequence(13))
    }
}
