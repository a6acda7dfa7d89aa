/// The users, tokens and roles that an administrator of the cluster should know.
package struct AccessView: StatusObject {
    package var administrators: NameList = .init()
    package var tokensReachingAll: NameList = .init()
    package var rolesReachingAll: NameList = .init()
    package var mayRegister: NameList = .init()
    /// What finishing the upgrade takes away; nil if there is nothing of the kind.
    package var tokensEndingAtUpgrade: NameList?
    package var rolesNarrowingAtUpgrade: NameList?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("administrators", &administrators)
        coder.member("tokens_reaching_all", &tokensReachingAll)
        coder.member("roles_reaching_all", &rolesReachingAll)
        coder.member("may_register", &mayRegister)
        coder.optional("tokens_ending_at_upgrade", &tokensEndingAtUpgrade)
        coder.optional("roles_narrowing_at_upgrade", &rolesNarrowingAtUpgrade)
    }
}

/// A count, and the first names.
package struct NameList: StatusObject {
    package var count: UInt64 = 0
    package var first: [String] = []

    package init() {}

    package init(count: Int, first: [String]) { (self.count, self.first) = (UInt64(count), first) }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("count", &count)
        coder.member("first", &first)
    }
}
