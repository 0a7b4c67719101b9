using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests the deadline and the fence of the scheduler first.</summary>
public sealed class OneWriterTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private readonly ChoiceRig _service = new(rig);

    public static TheoryData<ForwardingMode> Modes => [ForwardingMode.L4, ForwardingMode.L3, ForwardingMode.L2];

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Syn_AfterTheDeadline_IsDroppedWhileConnectionsAndOtherServicesGoOn(ForwardingMode mode)
    {
        IPEndPoint open = Begin(mode, deadline: ulong.MaxValue);

        SetDeadline(1);

        IsDropped(_service.From(2)).Should().BeTrue();
        _service.Send(open, Ack).Should().Be(1);
        _service.Change(service => service with { Extras = GaleServiceExtra.None });
        _service.Connect(_service.From(3)).Should().Be(1);
    }

    [RootTheory]
    [MemberData(nameof(Modes))]
    public void Syn_WhileTheWriterIsAwaited_IsDroppedAndPassesWhenItIsRepeated(ForwardingMode mode)
    {
        IPEndPoint open = Begin(mode, deadline: 0), waiting = _service.From(2);

        _service.Change(service => service with { Extras = GaleServiceExtra.OneWriter | GaleServiceExtra.NoWriter });

        IsDropped(waiting).Should().BeTrue();
        _service.Send(open, Ack).Should().Be(1);
        _service.Change(service => service with { Extras = GaleServiceExtra.OneWriter });
        _service.Connect(waiting).Should().Be(1);
    }

    /// <summary>Returns a client with an open connection.</summary>
    private IPEndPoint Begin(ForwardingMode mode, ulong deadline)
    {
        _service.Begin(mode, GaleServiceExtra.OneWriter);
        _service.SetRing(1);
        SetDeadline(deadline);
        IPEndPoint client = _service.From(1);
        _service.Connect(client).Should().Be(1);
        return client;
    }

    private bool IsDropped(IPEndPoint client) =>
        Verdict.Name(GaleObject.XdpPublic, rig.Run(GaleObject.XdpPublic, Build(client, World.Vip(true), Tcp, Syn)).Verdict) == "drop";

    private void SetDeadline(ulong nanoseconds)
    {
        using BpfMappedArray tables = rig.Map("small_tables_1").MapMemory();
        MemoryMarshal.AsRef<GaleSmallTables>(tables.Bytes).WritersUntil = nanoseconds;
    }
}
