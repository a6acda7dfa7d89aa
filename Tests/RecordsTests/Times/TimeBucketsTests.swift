import Bytes
import Testing

@testable import Records
@testable import Times

/// Buckets in real zones and in drawn ones. Tests/cluster/reading/test_count_figures.py compares
/// them with Python's.
@Suite struct TimeBucketsTests {
    /// Changes within days after 1970 that keep the offset, or move it by seconds or by a day.
    private static func zone(_ random: inout RandomSource) -> ZoneRules {
        var changes: [ZoneRules.Change] = []
        let offsets: [Int32] = [0, 0, 1_800, 3_921, -2_670, 50_400, -36_000]
        for day in 0..<20 {
            changes.append(
                ZoneRules.Change(
                    start: day * 86_400 + random.below(80_000),
                    offset: offsets[random.below(offsets.count)]))
        }
        return ZoneRules(firstOffset: 105, changes: changes, yearly: nil)
    }

    private static func check(_ buckets: TimeBuckets, at time: Timestamp) throws {
        let (key, cached): (TimeBuckets.Key, Range<Int64>) = buckets.bucket(at: time)
        let range: Range<Timestamp> = try #require(buckets.range(of: key))
        #expect(cached.contains(time.microseconds) && range.contains(time))
        let first: Int64 = range.lowerBound.microseconds
        let last: Int64 = range.upperBound.microseconds - 1
        for inside in [cached.lowerBound, cached.upperBound - 1, first, last] {
            #expect(buckets.bucket(at: Timestamp(microseconds: inside)).key == key)
        }
        for outside in [first - 1, last + 1] {
            let other: TimeBuckets.Key = buckets.bucket(at: Timestamp(microseconds: outside)).key
            #expect(other != key && buckets.label(of: other) != buckets.label(of: key))
        }
        #expect(buckets.key(after: key) > key)
    }

    @Test(arguments: TimeBuckets.Unit.allCases, UInt64(0)..<5)
    func `a bucket reaches exactly as far as its key`(_ unit: TimeBuckets.Unit, _ seed: UInt64)
        throws
    {
        var random = RandomSource(seed: seed)
        let zone: ZoneRules = Self.zone(&random)
        for change in zone.changes {
            for distance in [-1, 0, random.below(7_200) - 3_600] {
                let time: Int64 = Int64(change.start + distance) * 1_000_000
                try Self.check(TimeBuckets(unit, in: zone), at: Timestamp(microseconds: time))
            }
        }
    }

    @Test(arguments: TimeBuckets.Unit.allCases, ["zone-vienna", "zone-denver"])
    func `any time has a bucket within the years 1 to 9999`(
        _ unit: TimeBuckets.Unit, _ name: String
    ) throws {
        let buckets = TimeBuckets(unit, in: try ZoneRules.file(name))
        for (time, year) in [(Int64.min, "0001-"), (Int64.min + 1, "0001-"), (Int64.max, "9999-")] {
            let key: TimeBuckets.Key = buckets.bucket(at: Timestamp(microseconds: time)).key
            #expect(TimeBuckets.keys.contains(key) && buckets.label(of: key).hasPrefix(year))
            #expect(buckets.range(of: key) != nil)
        }
    }

    @Test(arguments: ["CET-1CEST,M3.5.0,M10.5.0/3", "AAA3BBB,J60/-5,300/167", "IST-5:30", ""])
    func `rules survive the wire, and damaged ones never trap`(_ rule: String) throws {
        var random = RandomSource(seed: 1)
        let zone: ZoneRules = rule.isEmpty ? Self.zone(&random) : try ZoneRules.yearly(rule)
        var whole: [UInt8] = []
        TimeBuckets(.day, in: zone).append(to: &whole)
        var cursor = ByteCursor(0..<whole.count)
        let read = try TimeBuckets(&cursor, whole.span)
        #expect(read == TimeBuckets(.day, in: zone) && cursor.remaining == 0)
        for offset in whole.indices {
            var bytes: [UInt8] = whole
            bytes[offset] ^= 1 << random.below(8)
            cursor = ByteCursor(0..<bytes.count)
            guard let damaged = try? TimeBuckets(&cursor, bytes.span) else { continue }
            let time = Timestamp(
                microseconds: Int64(truncatingIfNeeded: random.next()) / 64)
            #expect(damaged.range(of: damaged.bucket(at: time).key) != nil)
        }
    }
}
