import Records

/// The ids of rows by the groups that they belong to, ordered by group and then by id.
struct GroupIndex<Group: Comparable & Hashable & Sendable, RowID: RandomName>: Equatable, Sendable {
    struct Member: Comparable, Hashable, Identifiable, Sendable {
        let group: Group
        let row: RowID

        var id: Member { self }

        static func < (left: Member, right: Member) -> Bool {
            left.group == right.group ? left.row < right.row : left.group < right.group
        }
    }

    typealias Members = Slice<RowTable<Member>>

    private var table: RowTable<Member> = RowTable()

    /// Does nothing if the row is in the group already.
    mutating func insert(_ row: RowID, into group: Group) {
        let member = Member(group: group, row: row)
        if table[member] == nil { table.insert(member) }
    }

    mutating func remove(_ row: RowID, from group: Group) {
        table.remove(Member(group: group, row: row))
    }

    var first: Member? { table.first }

    /// Those with an id greater than `lower` and less than `upper`; nil is no bound.
    func members(of group: Group, above lower: RowID? = nil, below upper: RowID? = nil) -> Members {
        let start: RowTable<Member>.Index = table.partitionPoint { member in
            guard member.group == group else { return member.group < group }
            return lower.map { member.row <= $0 } ?? false
        }
        let end: RowTable<Member>.Index = table.partitionPoint { member in
            guard member.group == group else { return member.group < group }
            return upper.map { member.row < $0 } ?? true
        }
        return table[start..<max(start, end)]
    }

    /// Those of `group` and of all groups before it.
    func members(through group: Group) -> Members {
        table[table.startIndex..<table.partitionPoint { $0.group <= group }]
    }

    /// Those of `group` and of all groups after it.
    func members(from group: Group) -> Members {
        table[table.partitionPoint { $0.group < group }..<table.endIndex]
    }
}
