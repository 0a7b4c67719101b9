using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class HeartbeatMessagesTests
{
    private static readonly ServiceDefinition Web = new("web", [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);

    private static readonly ClusterState State =
        CommandRules.Apply(ClusterState.Empty, new LogIndex(1), new(new Bootstrap(new ClusterId(1), 42, new(new(), [Web])))).State;

    private static readonly Heartbeat Plain = NodeSide.Heartbeat("n1", "10.98.2.101");

    private static readonly Heartbeat Full = Plain with
    {
        Description = new(7, IPAddress.Parse("10.98.2.101"), 81, 0, ["web"]) { MaxConnections = 5 },
        NotServing = ["web"],
        Detail = "fails",
        Second = new(IPAddress.Parse("fd00::1"), ["api"]),
        Load = 0,
        Draining = ["web"],
        ChecksIndex = 9,
        PassedTrials = ["new", "web"],
        Logins = [new LoginResult("web", LoginOutcome.Refused) { Detail = "no" }],
        MayBeOtherRole = false,
        IsCheck = true,
        Serial = 3,
        Unreached = ["a"],
        Silent = ["b"],
        SecondSilent = ["c"],
        ForwardsNothing = true,
    };

    /// <summary>The fields of <see cref="Full"/> that a leader of 0.5.0 reads only from the observation itself.</summary>
    private static HeartbeatObservation Flat => new()
    {
        Node = "n1",
        Instance = 7,
        Address = "10.98.2.101",
        Port = 81,
        MaxConnections = 5,
        Services = { "web" },
        Status = 1,
        NotServing = { "web" },
        Detail = "fails",
        SecondAddress = "fd00::1",
        SecondNotServing = { "api" },
        Check = true,
        Serial = 3,
        Unreached = { "a" },
        Silent = { "b" },
        SecondSilent = new() { Services = { "c" } },
        ForwardsNothing = true,
    };

    /// <summary>A new field of a plain type is set without a change here.</summary>
    [Fact]
    public void Read_EveryFieldOfARequest_GivesTheLeaderWhatTheFollowerHas()
    {
        HeartbeatRequest request = new();
        Fill(request);
        (request.Address, request.SecondAddress) = ("", "fd00::1");
        HeartbeatMessages.Read(request, IPAddress.Parse("10.98.2.101"), State, out Heartbeat? atFollower).Should().BeNull();

        atFollower.Should().BeEquivalentTo(new { Load = 1u, Draining = (string[])["web"], PassedTrials = (string[])["web"] });
        ShouldArriveAs(Observe(atFollower!, ClusterState.StateVersionMax), atFollower!);
    }

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    public void Observe_AllFactsOrNone_ArriveUnchanged(uint version)
    {
        ShouldArriveAs(Observe(Full, version), Full);
        ShouldArriveAs(Observe(Plain, version), Plain);
    }

    [Fact]
    public void Observe_LeaderMayBeOfRelease050_RepeatsTheFieldsThatItNeeds()
    {
        HeartbeatObservation sent = Observe(Full, version: 11);

        sent.Should().Be(new HeartbeatObservation(Flat) { Facts = sent.Facts });
        Observe(Plain, version: 11).Weight.Should().Be(Plain.Description.Weight).And.BePositive();
    }

    [Fact]
    public void Observe_AllReplicasAreUpgraded_HasOnlyTheRequest()
    {
        HeartbeatObservation sent = Observe(Plain, version: 12);

        sent.Should().Be(new HeartbeatObservation { Facts = sent.Facts });
    }

    [Fact]
    public void Read_FollowerOfRelease050_IsUnderstood()
    {
        HeartbeatObservation full = new(Flat)
        {
            Load = 0,
            Draining = { "web" },
            ChecksIndex = 9,
            RunsTrials = true,
            PassedTrials = { "new", "web" },
            Logins = { new LoginReport { Service = "web", Outcome = 4, Detail = "no" } },
            MayBeOtherRole = false,
        };

        ShouldArriveAs(full, Full);
        ShouldArriveAs(new() { Node = "n1", Instance = 1, Address = "10.98.2.101", Weight = 100, Status = 1 }, Plain);
    }

    private static HeartbeatObservation Observe(Heartbeat heartbeat, uint version)
    {
        HeartbeatObservation observation = HeartbeatMessages.Observe(heartbeat, TimeSpan.Zero);
        FlatObservations.Complete(observation, version);
        return HeartbeatObservation.Parser.ParseFrom(observation.ToByteArray());
    }

    private static void ShouldArriveAs(HeartbeatObservation observation, Heartbeat expected)
    {
        HeartbeatMessages.Read(FlatObservations.RequestOf(observation), source: null, State, out Heartbeat? read).Should().BeNull();
        HeartbeatMessages.WithChecks(read!, observation).Should().BeEquivalentTo(
            expected, options => options.ComparingByMembers<Heartbeat>().ComparingByValue<IPAddress>());
    }

    /// <summary>Gives each field a value other than its default. Each text is the name of the service.</summary>
    private static IMessage Fill(IMessage message)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            object value = field.FieldType switch
            {
                FieldType.Bool => true,
                FieldType.String => Web.Name,
                FieldType.UInt32 => 1u,
                FieldType.UInt64 => 1ul,
                FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, 1),
                FieldType.Message => Fill(field.MessageType.Parser.ParseFrom(ByteString.Empty)),
                _ => throw new NotSupportedException($"{field.FullName} needs a sample of {field.FieldType} here"),
            };
            if (field.IsRepeated)
                ((System.Collections.IList)field.Accessor.GetValue(message)).Add(value);
            else
                field.Accessor.SetValue(message, value);
        }

        return message;
    }
}
