import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

extension ReplayDriver {
    /// A replay that has written row 0 of 1,000, and has asked for the next slice.
    static func streaming(_ target: String) throws -> ReplayDriver {
        var driver = try ReplayDriver(target)
        driver.start()
        driver.step(.slice(driver.slice(of: 0, end: 1_000)))
        driver.step(.outputDrained)
        return driver
    }

    /// The reply to its last request, with one row.
    func slice(of sequence: UInt64, end: UInt64) -> Slice {
        var slice: Slice = ReplayDriver.slice([sequence], next: sequence + 1, end: end)
        if query?.slice.form == .export {
            var export = ExportSlice()
            export.rows = slice.rows
            slice.rows = export.encoded
        }
        return slice
    }

    @discardableResult
    mutating func replyWhileDrained(_ sequence: UInt64, end: UInt64 = 1_000) -> [String] {
        let reply: Slice = slice(of: sequence, end: end)
        return step(.sliceWhileDrained(reply))
    }
}

/// A replay whose client keeps up asks for the next slice before it writes the last one.
@Suite struct ReplayAheadTests {
    @Test(arguments: ["/v1/events", "/v1/export?format=ndjson", "/v1/export?format=csv"])
    func `one slice is in flight while another is written`(target: String) throws {
        var driver: ReplayDriver = try ReplayDriver.streaming(target)
        var plain: ReplayDriver = driver
        for sequence in UInt64(1)...3 {
            let asked: [String] = driver.replyWhileDrained(sequence)
            #expect(asked == ["query"] && driver.replay.stream?.awaitsQuerySent == true)
            #expect(driver.query?.slice.from == Sequence(sequence + 1))
            let written: [String] = driver.step(.querySent) + driver.step(.outputDrained)
            #expect(written == ["write"])
            plain.step(.slice(plain.slice(of: sequence, end: 1_000)))
            plain.step(.outputDrained)
        }
        #expect(driver.body == plain.body)
    }

    @Test func `the last slice and those of a followed stream are written at once`() throws {
        var driver: ReplayDriver = try ReplayDriver.streaming("/v1/events?until=2")
        let last: [String] = driver.replyWhileDrained(1)
        #expect(last == ["write", "end"])
        var follower: ReplayDriver = try ReplayDriver.streaming("/v1/events?follow=true")
        let followed: [String] = follower.replyWhileDrained(1)
        #expect(followed == ["write"])
    }

    @Test func `rows that wait are written before a failure ends the stream`() throws {
        var driver: ReplayDriver = try ReplayDriver.streaming("/v1/events")
        driver.replyWhileDrained(1)
        let actions: [String] = driver.step(.sliceFailed) + driver.step(.querySent)
        #expect(actions == ["write", "cancel", "abort"])
        #expect(driver.body == ReplayDriver.row(0) + ReplayDriver.row(1))
    }

    @Test func `a reader whose access cannot be confirmed gets no slice that was asked ahead`()
        throws
    {
        var driver: ReplayDriver = try ReplayDriver.streaming("/v1/events")
        driver.replyWhileDrained(1)
        driver.step(.querySent)
        driver.wait(60 * ReplayDriver.second, isHeard: false)
        let actions: [String] = driver.replyWhileDrained(2)
        #expect(actions == ["cancel", "abort"])
    }
}
