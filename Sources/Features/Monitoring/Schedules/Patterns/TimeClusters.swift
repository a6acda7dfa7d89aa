/// The times of day at which runs gather, with few runs just before and after.
struct TimeClusters {
    struct Cluster {
        /// The median, in seconds since midnight. It may be up to a day more.
        let center: Int
        /// The positions of its runs in `keys`.
        let members: Range<Int>
    }

    /// Half the widths that are tried, in seconds.
    private static let radii: [Int] = [15, 40, 100, 240, 600, 1_200, 2_400]
    private static let leastMembers: Int = 3
    private static let dayBits: Int = 16

    /// Each run's time of day and, in the low bits, its day. Sorted by time, beginning after the
    /// longest time without runs: earlier times of day count as late times of the day before.
    private let keys: [Int]
    /// The day, from 1970, that has the number 0 here.
    let firstDay: Int
    /// In ascending order.
    private(set) var clusters: [Cluster] = []
    /// No member is further from its center, roughly.
    private(set) var radius: Int = 0
    /// Runs in clusters.
    private(set) var memberCount: Int = 0

    /// `readings` of a clock are not empty, and span less than 170 years.
    init(_ readings: [Int]) {
        firstDay = Seconds.dayNumber(readings[0]) - 3
        keys = Self.sortedKeys(readings, firstDay: firstDay)
        // Chance may divide a few runs into groups, which a wider radius joins again.
        let isFew: Bool = keys.count <= 64
        for radius in Self.radii
        where memberCount * 50 < keys.count * 49 || isFew && clusters.count > 1 {
            let found: [Cluster] = withoutLoose(find(radius: radius), radius: radius)
            let count: Int = found.reduce(0) { $0 + $1.members.count }
            // A wider radius also takes in unrelated runs, so it must not lose clusters for a few.
            let gain: Int = found.count >= clusters.count ? memberCount / 50 : memberCount / 4
            let joins: Bool =
                isFew && count >= memberCount + (radius <= 600 ? 0 : 1)
                && found.count < clusters.count
                && found.allSatisfy(hasOneRunADay)
            guard count > memberCount + gain || joins else { continue }
            (clusters, self.radius, memberCount) = (found, radius, count)
        }
    }

    func time(_ position: Int) -> Int { keys[position] >> Self.dayBits }

    /// From `firstDay`.
    func day(_ position: Int) -> Int { keys[position] & (1 << Self.dayBits - 1) }

    /// The time that `percent` of a cluster's runs precede.
    func time(of cluster: Cluster, percent: Int) -> Int {
        time(cluster.members.lowerBound + (cluster.members.count - 1) * percent / 100)
    }

    /// The distance from their center that 90% of these runs keep.
    func jitter(of chosen: [Cluster]) -> Int {
        var counts = [Int](repeating: 0, count: radius + 1)
        var rest: Int = 0
        for cluster in chosen {
            for member in cluster.members {
                counts[min(abs(time(member) - cluster.center), radius)] += 1
            }
            rest += cluster.members.count
        }
        rest -= rest / 10
        return counts.firstIndex { (count: Int) -> Bool in
            rest -= count
            return rest <= 0
        } ?? radius
    }

    /// Whether a cluster's runs are spread evenly between two edges, as a scheduler's random delay
    /// spreads them. A person's times thin out towards both sides.
    func isFlat(_ cluster: Cluster) -> Bool {
        let whole: Int = time(of: cluster, percent: 100) - time(of: cluster, percent: 0)
        return whole * 2 <= 3 * (time(of: cluster, percent: 90) - time(of: cluster, percent: 10))
    }

    /// The whole minute for which a cluster's runs were probably scheduled: the roundest one that they
    /// surround, or follow within a minute.
    func scheduledTime(of cluster: Cluster, shift: Int = 0) -> Int {
        let early: Int = time(of: cluster, percent: 10) + shift
        let spread: Int = time(of: cluster, percent: 90) + shift - early
        let latest: Int = cluster.center + shift + 3 + spread / 4
        for unit in [900, 300] where latest / unit * unit >= early - max(55, spread / 2) {
            return latest / unit * unit
        }
        return latest / 60 * 60
    }

    private func find(radius: Int) -> [Cluster] {
        var found: [Cluster] = []
        var (first, end): (Int, Int) = (0, 0)
        func advance(_ position: inout Int, past limit: Int) {
            while position < keys.count, time(position) <= limit { position += 1 }
        }
        while first + Self.leastMembers <= keys.count {
            guard time(first + Self.leastMembers - 1) - time(first) <= 2 * radius else {
                first += 1
                continue
            }
            // The fullest stretch of this width that begins within the first one.
            end = first
            advance(&end, past: time(first) + 2 * radius)
            var best: Range<Int> = first..<end
            for start in best.dropFirst() {
                advance(&end, past: time(start) + 2 * radius)
                if end - start > best.count { best = start..<end }
            }
            let cluster = Cluster(
                center: time(best.lowerBound + best.count / 2), members: best)
            if isIsolated(cluster, radius: radius) { found.append(cluster) }
            first = best.upperBound
        }
        return found
    }

    private func hasOneRunADay(_ cluster: Cluster) -> Bool {
        Set(cluster.members.map(day)).count * 10 >= cluster.members.count * 9
    }

    /// Whether at most an eighth as many other runs lie within two radii of its center.
    private func isIsolated(_ cluster: Cluster, radius: Int) -> Bool {
        var allowed: Int = cluster.members.count / 8
        var (before, after): (Int, Int) = (
            cluster.members.lowerBound - 1, cluster.members.upperBound
        )
        while allowed >= 0, before >= 0, time(before) >= cluster.center - 2 * radius {
            (allowed, before) = (allowed - 1, before - 1)
        }
        while allowed >= 0, after < keys.count, time(after) <= cluster.center + 2 * radius {
            (allowed, after) = (allowed - 1, after + 1)
        }
        return allowed >= 0
    }

    /// Leaves out what is much less punctual than the largest cluster: a habit beside a schedule.
    private func withoutLoose(_ found: [Cluster], radius: Int) -> [Cluster] {
        func spread(_ cluster: Cluster) -> Int {
            time(of: cluster, percent: 75) - time(of: cluster, percent: 25)
        }
        guard let largest = found.max(by: { $0.members.count < $1.members.count }) else {
            return []
        }
        // Punctual runs need no wide radius, which would only take in others.
        guard radius <= max(240, 16 * spread(largest)) else { return [] }
        let limit: Int = 6 * spread(largest) + 60
        return found.filter { spread($0) <= limit }
    }

    private static func sortedKeys(_ readings: [Int], firstDay: Int) -> [Int] {
        let origin: Int = firstDay * Seconds.day
        var keys: [Int] = readings.map {
            (($0 - origin) % Seconds.day) << dayBits | ($0 - origin) / Seconds.day
        }
        if keys.count <= 32 {
            keys.sort()
        } else {
            keys = sorted(
                sorted(keys, byBitsFrom: dayBits, count: 8), byBitsFrom: dayBits + 8, count: 9)
        }
        let day: Int = Seconds.day << dayBits
        var (cut, longest): (Int, Int) = (0, keys[0] + day - keys[keys.count - 1])
        for position in keys.indices.dropFirst() where keys[position] - keys[position - 1] > longest
        {
            (cut, longest) = (position, keys[position] - keys[position - 1])
        }
        return cut == 0 ? keys : keys[cut...] + keys[..<cut].map { $0 + day - 1 }
    }

    /// One stable pass of a radix sort.
    private static func sorted(_ keys: [Int], byBitsFrom shift: Int, count bits: Int) -> [Int] {
        let mask: Int = 1 << bits - 1
        var next = [Int32](repeating: 0, count: mask + 1)
        for key in keys { next[key &>> shift & mask] += 1 }
        var total: Int32 = 0
        for digit in next.indices { (next[digit], total) = (total, total &+ next[digit]) }
        var result = [Int](repeating: 0, count: keys.count)
        for key in keys {
            let digit: Int = key &>> shift & mask
            result[Int(next[digit])] = key
            next[digit] += 1
        }
        return result
    }
}
