namespace GaleLb.State.Commands;

/// <summary>Identifies commands in the log. The values are part of its format.</summary>
public enum CommandKind : byte
{
    Bootstrap = 1,
    Batch = 2,
    RaiseStateVersion = 3,
    StageSettings = 4,
    UnstageSettings = 5,
    SwitchSettings = 6,

    /// <summary>Requires state version 12.</summary>
    StageUnguardedSettings = 9,

    /// <summary>Requires state version 2.</summary>
    RecordMemberCommand = 7,

    /// <summary><see cref="Commands.RecordMemberCommand"/> with its <see cref="MemberRequestKind"/>. Requires state version 5.</summary>
    RecordMemberRequest = 8,
    NodeRegister = 10,
    NodeReturned = 11,
    NodeRoutable = 12,
    NodeSuspectCleared = 13,
    NodeDown = 14,
    NodeServiceHealth = 15,
    NodeFlowsRefused = 16,
    NodeFailsReset = 17,
    NodeForget = 18,
    BlacklistExpired = 19,
    PlaceReleased = 20,
    BlockExpired = 21,

    /// <summary>Requires state version 5.</summary>
    SetLoadShare = 22,

    /// <summary>Requires state version 6.</summary>
    NodeDrainRequests = 23,

    /// <summary>Requires state version 6.</summary>
    AdvanceSlowStart = 24,

    /// <summary>Requires state version 7.</summary>
    NodeFailureConfirmed = 25,

    /// <summary>Requires state version 7.</summary>
    ServiceChecked = 26,

    /// <summary>Requires state version 7.</summary>
    DeparturesExpired = 27,

    /// <summary>Requires state version 8.</summary>
    SetBypass = 28,

    /// <summary>Requires state version 8.</summary>
    RecordFinding = 29,
    DrainNode = 30,
    UndrainNode = 31,
    SetNodeWeight = 32,
    RemoveNode = 33,
    BanNode = 34,
    UnbanNode = 35,

    /// <summary>Requires state version 6.</summary>
    DefineNode = 36,

    /// <summary>Requires state version 8.</summary>
    ChangeSourceNode = 37,

    /// <summary>Requires state version 8.</summary>
    NodeSecondAddress = 38,

    /// <summary><see cref="Commands.DefineNode"/> with the guards of commands. Requires state version 10.</summary>
    DefineNodeGuarded = 39,
    AddService = 40,
    ReplaceService = 41,
    RemoveService = 42,

    /// <summary>Requires state version 8.</summary>
    RetryCheck = 43,

    /// <summary>Requires state version 12.</summary>
    SetWriterFence = 49,

    /// <summary>Requires state version 12.</summary>
    ReplaceServiceGuarded = 48,
    BlockClients = 50,
    UnblockClients = 51,

    /// <summary>From state version 5 on.</summary>
    AssignAddress = 60,

    /// <summary>From state version 5 on.</summary>
    MoveAddress = 61,

    /// <summary>From state version 5 on.</summary>
    SetSourceAddresses = 62,

    /// <summary>Requires state version 7.</summary>
    ChangeClaims = 63,

    /// <summary>Requires state version 8.</summary>
    SetMemberDrain = 64,

    /// <summary>Requires state version 8.</summary>
    SetFailoverTime = 65,

    /// <summary>Requires state version 8.</summary>
    SetWithdrawal = 67,

    /// <summary>Requires state version 10.</summary>
    InheritSourceAddress = 68,

    /// <summary>Requires state version 7.</summary>
    ApplySettings = 70,

    /// <summary>Requires state version 7.</summary>
    ReloadSettings = 71,

    /// <summary>Requires state version 7.</summary>
    ChangeGroup = 72,

    /// <summary>Requires state version 7.</summary>
    RemoveGroup = 73,

    /// <summary>Requires state version 8.</summary>
    BindGroup = 74,

    /// <summary>Requires state version 8.</summary>
    PlaceEmptied = 75,

    /// <summary>Requires state version 12.</summary>
    WithdrawSettings = 76,

    /// <summary>Requires state version 12.</summary>
    ConfirmFile = 77,

    /// <summary>Requires state version 7.</summary>
    RestoreState = 80,

    /// <summary><see cref="Commands.RestoreState"/> with the files of the members. Requires state version 11.</summary>
    RestoreMovedState = 81,

    /// <summary>Requires state version 9.</summary>
    AddToken = 90,

    /// <summary>Requires state version 9.</summary>
    RevokeToken = 91,

    /// <summary>Requires state version 9.</summary>
    SetSecuredBy = 92,

    /// <summary>Requires state version 12.</summary>
    SetMachineOnly = 93,

    /// <summary>Requires state version 12.</summary>
    AddJoinToken = 94,

    /// <summary>Requires state version 12.</summary>
    InviteReplica = 95,

    /// <summary>Requires state version 12.</summary>
    EndInvitation = 96,

    /// <summary>Requires state version 10.</summary>
    NodeUnreachable = 100,

    /// <summary>Requires state version 11.</summary>
    NodeClosedPorts = 101,

    /// <summary>Requires state version 11.</summary>
    SetNodeDrains = 110,

    /// <summary>Requires state version 12.</summary>
    NodeSpared = 111,

    /// <summary>Requires state version 12.</summary>
    NodeRefusing = 112,

    /// <summary>Requires state version 12.</summary>
    NodeSilentFlowsRefused = 113,

    /// <summary>Requires members that support state version 12.</summary>
    FoundCluster = 120,
}
