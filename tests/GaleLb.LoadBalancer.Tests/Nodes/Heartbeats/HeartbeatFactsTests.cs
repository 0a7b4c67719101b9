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

public sealed class HeartbeatFactsTests
{
    private static readonly ServiceDefinition Web = new("web", [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);

    private static readonly ClusterState State =
        CommandRules.Apply(ClusterState.Empty, new LogIndex(1), new(new Bootstrap(new ClusterId(1), 42, new(new(), [Web])))).State;

    private static readonly Heartbeat Plain = NodeSide.Heartbeat("n1", "10.98.2.101") with { NotServing = ["web"] };

    /// <summary>A new field of a plain type is set without a change here.</summary>
    [Fact]
    public void Read_EveryFieldOfARequest_GivesTheLeaderWhatTheFollowerHas()
    {
        HeartbeatRequest request = new();
        Fill(request);
        Heartbeat atFollower = HeartbeatFacts.ReadFromNode(Plain, request, State);

        HeartbeatObservation sent = HeartbeatObservation.Parser.ParseFrom(Observe(atFollower).ToByteArray());
        Heartbeat atLeader = HeartbeatFacts.Read(Plain, ObservedFacts.Of(sent), State);

        atFollower.Should().BeEquivalentTo(new { Load = 1u, Draining = (string[])["web"], PassedTrials = (string[])["web"] });
        atLeader.Should().BeEquivalentTo(atFollower, options => options.ComparingByMembers<Heartbeat>());
    }

    [Fact]
    public void Read_ForwardedTrialOfAServiceThatTheLeaderLacks_IsKept()
    {
        HeartbeatObservation sent = Observe(Plain with { PassedTrials = ["new", "web"] });

        HeartbeatFacts.Read(Plain, ObservedFacts.Of(sent), State).PassedTrials!.Value.Should().Equal("new", "web");
    }

    [Fact]
    public void ReadFromNode_UnknownAndRepeatedTrials_AreLeftOut()
    {
        HeartbeatRequest request = new() { Trials = new TrialResults { Passed = { "web", "new", "web" } } };

        HeartbeatFacts.ReadFromNode(Plain, request, State).PassedTrials!.Value.Should().Equal("web");
    }

    [Fact]
    public void Observation_FactsOfRelease040_AreInTheFieldsThatItReadsAndWrites()
    {
        Heartbeat heartbeat = Plain with
        {
            Load = 0,
            Draining = ["web"],
            ChecksIndex = 9,
            PassedTrials = ["web"],
            Logins = [new LoginResult("web", LoginOutcome.Refused) { Detail = "no" }],
            MayBeOtherRole = false,
        };
        HeartbeatObservation released = new()
        {
            Load = 0,
            Draining = { "web" },
            ChecksIndex = 9,
            RunsTrials = true,
            PassedTrials = { "web" },
            Logins = { new LoginReport { Service = "web", Outcome = 4, Detail = "no" } },
            MayBeOtherRole = false,
        };

        Observe(heartbeat).Should().Be(released);
        HeartbeatFacts.Read(Plain, ObservedFacts.Of(released), State)
            .Should().BeEquivalentTo(heartbeat, options => options.ComparingByMembers<Heartbeat>());
    }

    [Fact]
    public void Observation_NoFacts_HasNone()
    {
        Observe(Plain).CalculateSize().Should().Be(0);
        HeartbeatFacts.Read(Plain, ObservedFacts.Of(new HeartbeatObservation()), State)
            .Should().BeEquivalentTo(Plain, options => options.ComparingByMembers<Heartbeat>());
    }

    [Fact]
    public void Put_FactWithoutAFieldOfItsOwn_ArrivesToo()
    {
        HeartbeatRequest facts = new() { Load = 7, ChecksPostgresql = true };
        HeartbeatObservation observation = new();

        ObservedFacts.Put(observation, facts.Clone());

        observation.Should().Be(new HeartbeatObservation { Load = 7, Facts = new() { ChecksPostgresql = true } });
        ObservedFacts.Of(observation).Should().Be(facts);
    }

    private static HeartbeatObservation Observe(Heartbeat heartbeat)
    {
        HeartbeatObservation observation = new();
        ObservedFacts.Put(observation, HeartbeatFacts.Write(heartbeat));
        return observation;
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
