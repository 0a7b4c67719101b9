namespace GaleLb.State.Texts;

/// <summary>
/// The sentences that the state machine stores in events, bans and answers. The numbers and the order of their values are part of the
/// snapshot format. A new sentence needs a new state version, like any changed rule.
/// </summary>
public enum TextCode : byte
{
    /// <summary>A text that comes from a command, such as the reason of a ban.</summary>
    Literal = 0,

    /// <summary>Any number of values, separated by commas.</summary>
    List = 1,

    /// <summary>Any number of <see cref="KeyDiffers"/>, shortened to <see cref="NameRules.TextMax"/> characters.</summary>
    Differences = 2,

    // The cluster.
    Term = 10,
    VersionRaised = 11,
    ServiceCount = 12,
    Withdrawn = 13,
    NoKeyDiffers = 14,
    KeyDiffers = 15,
    Absent = 16,

    // Why a node is down.
    NoReason = 20,
    NoHeartbeat = 21,
    CheckFailed = 22,
    Left = 23,
    AddressTaken = 24,
    Silent = 25,
    Unanswered = 26,
    StoppedAfterDrain = 27,

    // Phases of a node.
    Probing = 30,
    Routable = 31,
    Down = 32,
    Blacklisted = 33,

    // Registration of a node.
    RegisteredAt = 40,
    NothingChanged = 41,
    ProcessRestarted = 42,
    AddressChanged = 43,
    NoAddress = 44,
    PortChanged = 45,
    WeightChanged = 46,
    ServesAll = 47,
    ServesSome = 48,
    PhaseChanged = 49,
    ClaimedBy = 50,
    ClaimedAfterSilence = 51,
    IndexFree = 52,
    MaxConnectionsChanged = 53,
    RenamedTo = 54,
    RenamedFrom = 55,

    // Health of a node.
    HeardAgain = 60,
    HeardAgainAfter = 61,
    ChecksPassed = 62,
    NotChecked = 242,
    Failure = 63,
    FailureOf = 64,
    LastOfService = 65,
    StaysRoutable = 66,
    KeptAsSuspect = 67,
    HeldByMinRoutable = 68,
    HeldByEjectShare = 69,
    NeededBy = 243,
    ServesAllAgain = 70,
    DoesNotServe = 71,
    OutForFlowGrace = 72,
    ActiveConnectionsStay = 248,
    FailuresReset = 73,
    SilentForForgetAfter = 74,
    DrainStays = 244,
    DrainResumed = 245,
    DrainDropped = 246,
    BannedFor = 75,
    BanExpired = 76,
    BanEndedEarly = 77,
    Unbanned = 78,
    DrainRequested = 79,
    DrainRequestEnded = 80,

    // Requests about nodes.
    Ordered = 90,
    WeightOrdered = 91,
    WeightOwn = 92,
    AlreadyDraining = 93,
    NotDraining = 94,
    NothingToChange = 95,

    // Services and blocks.
    Service = 100,
    Tcp = 101,
    Udp = 102,
    L4 = 103,
    L3 = 104,
    L2 = 105,
    FiveTuple = 106,
    Source = 107,
    TargetPortSet = 108,
    TargetPortNotSet = 109,
    Unblocked = 110,
    BlockExpired = 111,
    ProxyProtocol = 112,
    ServiceChecked = 113,
    ChangeHeld = 240,
    ListHeld = 241,
    NodeChosen = 114,
    NoNodeChosen = 115,

    // Service addresses.
    AssignedTo = 120,
    NobodyHadIt = 121,
    LeaseNotRenewed = 122,
    HandedOver = 123,
    MovedFrom = 124,
    MoveRequested = 125,
    AlreadyHolds = 126,
    AlreadyMoving = 127,
    StaysWith = 128,
    HandsOver = 129,
    NoSourceAnyMore = 130,
    NoServiceUsesIt = 131,

    // Entries that cannot be decoded.
    Undecodable = 140,
    BytesEnd = 141,
    BytesLeft = 142,
    Byte = 143,
    Number16 = 144,
    Number32 = 145,
    Number64 = 146,
    Text = 147,
    IPv4Address = 148,
    IPv6Address = 149,
    FormatVersion = 150,
    BadTime = 151,
    OriginTooLong = 152,
    KeyTooLong = 153,
    NestedBatch = 154,
    UnknownCommand = 155,
    UnknownMemberRequest = 156,
    BadBoolean = 157,
    ListTooLong = 158,
    ListCut = 159,
    TextTooLong = 160,
    NotUtf8 = 161,
    BadAddressFamily = 162,
    OutOfRange = 163,
    Reason = 164,
    ForwardingMode = 165,
    HashPolicy = 166,
    Scheduler = 167,
    ServiceFlags = 168,
    BadProtocol = 169,
    RedundantFlags = 170,
    UnknownField = 171,
    BadFieldValue = 172,
    BadVarint = 173,

    // Second addresses of nodes.
    SecondAddressChanged = 190,
    SecondDoesNotServe = 191,
    SecondServesAll = 192,

    // Failed nodes that are still in use.
    PortsClosed = 193,
    PortsOpen = 194,

    // Backups.
    Restored = 200,
    RestoredUnlikeFiles = 201,
    RestoredWithoutTokens = 202,

    // Groups.
    GroupBound = 205,

    // Pools.
    PoolAddress = 210,

    /// <summary>The five parts of a <see cref="Events.FindingKey"/>.</summary>
    Finding = 220,
    FindingRaised = 221,
    FindingEnded = 222,
    Bypassed = 223,
    BypassEnded = 224,

    // Access.
    TokenCreated = 230,
    TokenRevoked = 231,
    SecurityFinished = 232,
    SecurityReopened = 233,

    // Floating addresses.
    NoReplicaPasses = 234,

    // Files.
    OutdatedEdits = 247,

    // Clusters that machines join with tokens.
    MachineOnlyBegan = 250,
    MachineOnlyEnded = 251,
    JoinTokenCreated = 252,
    JoinTokenSpent = 253,
}
