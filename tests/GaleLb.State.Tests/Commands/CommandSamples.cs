using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Commands;

/// <summary>At least one command of every kind, with and without each optional field.</summary>
internal static class CommandSamples
{
    private static readonly LogIndex Seen = new(17);
    private static readonly ClientPrefix V4 = new(IPAddress.Parse("192.0.2.0"), 24);
    private static readonly ClientPrefix V6 = new(IPAddress.Parse("2001:db8::"), 32);
    private static readonly ClusterSettings Settings = new(
        new NodeHealthSettings { BlackListAfterFails = -1, FlowGraceMs = 1 },
        [Cluster.Web, Cluster.Service("dns", 53, "192.0.2.1", "2001:db8::1") with { Protocol = Protocol.Udp, Hash = HashPolicy.Source }]);

    public static readonly Command[] All =
    [
        new Bootstrap(new ClusterId(7), ulong.MaxValue, Settings),
        new FoundCluster(StateVersions.Founding, new ClusterId(7), ulong.MaxValue, Settings),
        new RaiseStateVersion(2),
        new StageSettings(Settings),
        new StageSettings(Settings with { Nodes = [new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 0, 100, [])] }),
        new StageSettings(Settings with
        {
            Sources = [new NodeSource("db", "db.example", [IPEndPoint.Parse("10.0.0.53:53")], 0, 100, []), new NodeSource(
                "other", "/nodes", [], 81, 50, ["web"]) { MaxConnections = 9 }],
        }),
        new UnstageSettings(),
        new ChangeGroup("prod", Overrides.Force, Seen, 9, Settings, ["old"], ["old-1"]),
        new AddToken(new("web", "node", "key", "digest")),
        new RevokeToken("web"),
        new SetSecuredBy("key"),
        new SetMachineOnly(IsOn: true),
        new AddJoinToken(new("join-1", "join", "key", "digest"), ValidityMs: 60_000),
        new InviteReplica(new("10.0.0.4:9090", new MemberId(3), IPAddress.Parse("10.0.0.54")), new("join-1", "join", "key", "digest")),
        new InviteReplica(new("10.0.0.4:9090", MemberId.None, Source: null), Token: null),
        new EndInvitation(new("10.0.0.4:9090", MemberId.None, Source: null)),
        new BindGroup("prod", "second:galelb.io/lb", "first:galelb.io/lb"),
        new RemoveGroup("prod", Force: false),
        new ChangeClaims("prod", Seen, 9, [IpKey.Of(IPAddress.Parse("192.0.2.1"))], [new("a/b", IpKey.Of(IPAddress.Parse("2001:db8::1")))]),
        new StageSettings(Settings with { Pools = [new("p", [AddressRange.Parse("192.0.2.0/24"), AddressRange.Parse("2001:db8::1")])] }),
        new ApplySettings(
            Settings, [new MemberDigest(new MemberId(0x11), "ab"), new MemberDigest(new MemberId(0x12), "")], true, Overrides.None),
        new ReloadSettings(Settings, [], new MemberId(0x11), Settings with { Services = [] }, Settings with { Services = [Cluster.Web] }),
        new ReloadSettings(Settings, [], new MemberId(0x11), Settings, Settings with { Services = [] }) { IsWithdrawal = true },
        new ConfirmFile([new MemberDigest(new MemberId(0x11), "ab")], new MemberId(0x11)),
        new StageSettings(Settings) { IgnoresGuards = true },
        new SwitchSettings(Seen),
        new RecordMemberCommand("0000000000000011", "leadership to it"),
        new RecordMemberCommand("0000000000000011", "leadership to it", MemberRequestKind.TransferLeadership),
        new NodeRegister("node-1", Seen, Cluster.At("10.0.0.1", 5, 0, 8080, "a", "b"), Serving: true),
        new NodeRegister("node-1", LogIndex.Zero, Cluster.At("2001:db8::7"), Serving: false),
        new NodeRegister("node-1", Seen, Cluster.At("10.0.0.1") with { MaxConnections = 500 }, Serving: true),
        new NodeReturned("node-1", Seen),
        new NodeRoutable("node-1", Seen),
        new NodeSuspectCleared("node-1", Seen),
        new NodeDown("node-1", Seen, DownReason.NotServing),
        new NodeFailureConfirmed("node-1", Seen),
        new NodeUnreachable("node-1", Seen, DownReason.Timeout),
        new NodeClosedPorts("node-1", Seen, ["a"]),
        new NodeSpared("node-1", Seen, ["a"]),
        new NodeRefusing("node-1", Seen),
        new NodeServiceHealth("node-1", Seen, ["a"]),
        new NodeDrainRequests("node-1", Seen, ["a", "b"], ["b"]),
        new NodeSecondAddress("node-1", Seen, IPAddress.Parse("fd00::1"), ["a"]),
        new NodeFlowsRefused("node-1", Seen),
        new NodeSilentFlowsRefused("node-1", Seen),
        new NodeFailsReset("node-1", Seen),
        new NodeForget("node-1", Seen),
        new BlacklistExpired("node-1", Seen),
        new PlaceEmptied("node-1", new Generation(9), new LogIndex(4)),
        new PlaceReleased(new NodeIndex(3), new Generation(9)),
        new BlockExpired(V6, Seen),
        new SetLoadShare("node-1", 55),
        new SetBypass("node-1", "web", IsBypassed: true),
        new RecordFinding(new("source_blocked", "web", "node-1", "10.0.0.9", "10.0.0.1:9090"), IsRaised: true, "why"),
        new AdvanceSlowStart("web"),
        new RetryCheck("web", Seen, Force: true),
        new DeparturesExpired("node-1"),
        new ServiceChecked("web", Seen, [new NodeIndex(3), new NodeIndex(9)]),
        new DrainNode("node-1", Force: true),
        new SetNodeDrains(["node-1", "node-2"], IsDrained: true, Force: false),
        new UndrainNode("node-1"),
        new SetNodeWeight("node-1", 5, Force: false),
        new SetNodeWeight("node-1", null, Force: true),
        new RemoveNode("node-1", Force: false),
        new BanNode("node-1", 1000, "why: ünïcode", Force: false),
        new BanNode("node-1", null, "", Force: true),
        new UnbanNode("node-1"),
        new DefineNode(new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 5433, 50, ["a", "b"])),
        new DefineNode(new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 0, 50, []) { MaxConnections = 500 }),
        new DefineNode(new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 0, 50, [])) { IsGuarded = true },
        new ChangeSourceNode(
            "shop", "db", new LogIndex(7), IsAtMember: true, new DefineNode(new("db-10.0.0.21", IPAddress.Parse("10.0.0.21"), 0, 50, []))),
        new ChangeSourceNode("", "db", new LogIndex(7), IsAtMember: false, new SetNodeWeight("db-10.0.0.21", null, Force: true)),
        new ChangeSourceNode("", "db", new LogIndex(7), IsAtMember: false, new RemoveNode("db-10.0.0.21", Force: true)),
        new ChangeGroup("shop", Overrides.None, new LogIndex(7), 1, new(new NodeHealthSettings(), [])
        {
            Sources =
            [
                new NodeSource("db", "db.example", [], 0, 100, [])
                {
                    UsesMachineServers = true,
                    Limits = new(AllowsLocal: true, AllowsOwnPorts: false, [new(IPAddress.Parse("10.0.0.0"), 8)]),
                },
            ],
        }, [], []),
        new AddService(Settings.Services[1]),
        new AddService(Cluster.Web with { TargetPortSet = true }),
        new AddService(Cluster.Web with { ProxyProtocol = true }),
        new AddService(Cluster.Web with { Allow = [V4, V6] }),
        new AddService(Cluster.Web with { BackupNodes = ["page", "dr-*"], MinNodes = 2 }),
        new AddService(Cluster.Web with { SlowStartMs = 30_000 }),
        new AddService(Cluster.Web with
        {
            Nodes = new NodeList([new("db-1"), new("web-*", 5)]),
            Failback = false,
            BackupUse = BackupUse.First,
            FlowGraceMs = 0,
            IdleTimeoutMs = 5_000,
            ClientLimits = new(10, 5) { Except = [V4, V6] },
        }),
        new AddService(Cluster.Web with { TargetPort = 1, TargetPortSet = false }),
        new AddService(
            Cluster.Web with
            {
                HealthCheck = new ServiceCheck
                {
                    Type = CheckType.Https,
                    Port = 8008,
                    Path = "/primary",
                    Verify = false,
                    DrainStatus = 503,
                },
            }),
        new AddService(Cluster.Web with { HealthCheck = ServiceCheck.Default }),
        new ReplaceService(Settings.Services[0]),
        new ReplaceService(Settings.Services[0]) { IsGuarded = true },
        new ReplaceService(Settings.Services[0] with { Scheduler = Scheduler.LeastLoad }),
        new RemoveService("web"),
        new BlockClients(V4, 5000, "noise"),
        new BlockClients(V6, null, ""),
        new UnblockClients(V4),
        new AssignAddress(V4.Address, Seen, new MemberId(0x11), AssignmentReason.HolderLost, new Term(3)),
        new MoveAddress(V6.Address, new MemberId(0x12)),
        new SetSourceAddresses(new MemberId(0x13), [V4.Address, V6.Address]),
        new SetSourceAddresses(new MemberId(0x13), []),
        new InheritSourceAddress(V4.Address, new MemberId(0x13), new MemberId(0x14)),
        new SetMemberDrain(new MemberId(0x13), IsDrained: true),
        new SetFailoverTime(FailoverTime.Shortest, new LogIndex(9)),
        new SetWriterFence(new LogIndex(7)),
        new SetWriterFence(null),
        new SetWithdrawal(IPAddress.Parse("2001:db8::1"), IsWithdrawn: true),
        new RestoreState([1, 2, 3], Force: true),
        new RestoreState([1, 2, 3], Force: true) { Members = [new(new(0x11), "digest")] },
        new Batch([]),
        new Batch([new NodeReturned("a", Seen), new NodeRoutable("b", Seen)]),
    ];

    public static TheoryData<int> Indexes => [.. Enumerable.Range(0, All.Length)];

    /// <summary>The index of each sample with the newest state version, and with version 7 unless it has the limits of a source.</summary>
    public static TheoryData<int, uint> Encodings()
    {
        TheoryData<int, uint> encodings = [];
        for (int i = 0; i < All.Length; i++)
        {
            encodings.Add(i, ClusterState.StateVersionMax);
            if (CommandCodec.FindLaterKey(All[i], 7) != "limits")
                encodings.Add(i, 7);
        }

        return encodings;
    }
}
