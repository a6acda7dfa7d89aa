/// Situations that are rare, and that runs must reach now and then.
package enum CoverageCase: String, CaseIterable, Sendable {
    // Elections and leadership.
    case leaderElected, leaderSteppedDown, transferCompleted, transferAbandoned
    case transferDuringCompaction, figureEight, voterDiesAfterVoting, voteLostAtPowerLoss

    // The log.
    case tailTruncated, truncatedAcrossSeal, sealedSegmentArchived, tornTailCut
    case startOnOlderState, crashInRecovery, crashWhileMaintaining, crashWhileRepairing
    case powerLostEverywhere, tailRepaired, tailDiscarded, tailLacking
    case openEndRots, memberChangeRots, thirdVoterForgotten, operatorRestoresTail,
        operatorRestoresSegment

    // Damage.
    case segmentRotsWhileRunning, segmentRotsWhileDown, segmentSectorsZeroed, segmentCutShort
    case segmentLost, segmentMended, startRepaired, archivesRotOnTwoNodes, placesRot, indexRots,
        indexRebuilt
    case stateRots, manifestCopyRots, voteCopyRots, persistRecordRots, damageFoundByRead
    case usedSectorUnreadable, unusedSectorUnreadable, archivedSectorUnreadable
    case eventForged, eventHidden, logReplaced
    case damageFoundByScrub, readAnsweredDamaged, fetchedWrong
    case writeMisdirected, diskLow, diskRoomAgain, diskStalled, diskRolledBack, diskWiped

    // Takeovers.
    case installBegun, installSwapped, installCutInRenames, outputsTakenOver
    case compactionDoneSeenByInstall, segmentsGivenUp

    // Compactions, holds and erasures.
    case compactionDone, compactionAbandoned, compactionWithheld, compactionFailed
    case stopVoidedStep, stopFollowedStep, stopBetweenSteps
    case compactionVoidedByChange, collectedAfterLeaderChange, eventCompacted
    case eventErased, compactedThenErased, duplicateOfCompacted, lateRetryOfErased
    case compactedRowRead, erasedRowRead, holdKeptEvent, eraseRefusedByHold, userForgotten
    case compactionsUndone, earlierRemovalsRecorded, batchErased, erasureLeftForNextRound
    case erasureTookSteps, eventExpired, expiryLeftStub, segmentsMerged, expiredPostedAgain
    case runPassedErasure, workWaitsForRoom

    // Members.
    case memberAdded, learnerPromoted, learnerRemoved, voterRemoved, formerLeaderRemoved
    case votersGrowToTwo, votersGrowToThree, votersGrowToFour, votersGrowToFive, votersGrowToSix
    case votersGrowToSeven, votersShrinkToOne, memberChangeUndone, learnerInstalls
    case promotionRefusedForLag, ghostNotPromoted, changeRefusedForQuorum
    case diskWipedInTheMix, wipedDiskJoins, wipedDiskVotes, strangerRefused, otherDiskRefused
    case rollbackNoticed

    // Availability.
    case leaderOutOfReach, wrongClockHandedOver, importOverSlowLine, catchUpOverSlowLine
    case gatewayRestartedWithoutFounders

    // Releases side by side.
    case nodeUpgraded, nodeWentBack, upgradeRefused, rulesRaised

    // Clients.
    case duplicateAnswered, conflictAnswered, tokenRefused, answerUnknown, gatewayRestarted
    case staleRead, columnsCompared, revisionOfOtherRefused, revisedByOther

    // Sinks.
    case sinkTakenOver, sinkRecreated, sinkUpdated, sinkRewound, sinkResumedAhead, sinkResent
    case sinkEventRefused, sinkEventsRejected, sinkOvertaken, sinkAttemptWithdrawn, sinksIdle

    /// Reached so seldom that some thousands of seeds may do without.
    package var mayBeMissed: Bool { Self.rare.contains(self) || Self.releases.contains(self) }

    /// Only runs with sinks reach it, and they need reach no others.
    package var needsSinks: Bool { rawValue.hasPrefix("sink") }

    /// Runs that begin with nodes of an older release alone reach them.
    package static let releases: [CoverageCase] = [
        .nodeUpgraded, .nodeWentBack, .upgradeRefused, .rulesRaised, .userForgotten,
    ]

    private static let rare: [CoverageCase] = [
        .operatorRestoresSegment, .startRepaired, .fetchedWrong, .compactionDoneSeenByInstall,
        .readAnsweredDamaged, .changeRefusedForQuorum, .otherDiskRefused, .wipedDiskJoins,
        .wipedDiskVotes, .compactionsUndone, .earlierRemovalsRecorded, .segmentsGivenUp,
    ]

    package var index: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}

extension CoverageCase {
    /// `leaderElected` as `leader elected`.
    package var text: String {
        rawValue.reduce(into: "") { text, character in
            if character.isUppercase { text += " " }
            text += character.lowercased()
        }
    }
}
