using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests;

/// <summary>Replicas, by default with real files. Messages are encoded and decoded, and connections can be interrupted.</summary>
internal sealed partial class TestCluster(int count, SnapshotPolicy? snapshots = null, TimeProvider? time = null) : IAsyncDisposable
{
    /// <summary>After how long a test that hangs fails.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly ImmutableArray<string> Addresses =
        ["10.0.0.1:9090", "10.0.0.2:9090", "10.0.0.3:9090", "10.0.0.4:9090", "10.0.0.5:9090"];

    private readonly string _root = Directory.CreateTempSubdirectory("galelb-dotnext-").FullName;
    private readonly HashSet<int> _cut = [];
    private readonly AwaitableObserver _any = new();
    private ImmutableSortedDictionary<int, Node> _running = ImmutableSortedDictionary<int, Node>.Empty;

    public sealed record Node(int Number, IReplica Replica, RecordingMachine Machine, AwaitableObserver Observer)
    {
        /// <summary>Nothing of a killed replica reaches its disk or other replicas any more.</summary>
        public required StrongBox<bool> IsKilled { get; init; }

        /// <summary>What recovery found in the data directory.</summary>
        public RecoveryReport Recovery => Engine.Recovery;

        public DotNextReplica Engine => (DotNextReplica)Replica;

        /// <summary>Lets DotNext's election timer end, as if it had got no request for an election timeout.</summary>
        public Task EndElectionTimerAsync() => Engine.Cluster.CampaignAsync(CancellationToken.None);
    }

    /// <summary>Changes the options of each replica.</summary>
    public Func<ReplicaOptions, ReplicaOptions> Configure { get; init; } = static options => options;

    /// <summary>Null for a fixed delay of each replica's campaigns.</summary>
    public IReplicaRandomness? Randomness { get; init; }

    /// <summary>Opens the disk of a replica; null for a directory.</summary>
    public Func<int, IDisk>? OpenDisk { get; init; }

    public Func<RecordingMachine> CreateMachine { get; init; } = static () => new RecordingMachine();

    /// <summary>Returns the state machine that the replica with this number gets instead of its list.</summary>
    public Func<int, RecordingMachine, IReplicatedStateMachine> WrapMachine { get; init; } = static (_, machine) => machine;

    /// <summary>Called when a replica has recovered from its disk, before it starts.</summary>
    public Action<DotNextReplica> Opened { get; init; } = static _ => { };

    /// <summary>Carries a message from one replica to another, by calling the action that delivers it.</summary>
    public Action<int, int, Message, Action> Carry { get; init; } = static (_, _, _, deliver) => deliver();

    /// <summary>Returns the message that is sent instead of a replica's own one.</summary>
    public Func<Message, Message> Send { get; init; } = static message => message;

    public int? Witness { get; init; }

    /// <summary>Returns whether the calls beside Raft work from one replica to another.</summary>
    public Func<int, int, bool> CanCall { get; init; } = static (_, _) => true;

    public IEnumerable<Node> Running => Volatile.Read(ref _running).Values;

    public string DirectoryOf(int number) => Path.Combine(_root, number.ToString());

    public static string AddressOf(int number) => Addresses[number];

    /// <param name="wrap">Wraps the real disk in one that fails or hangs.</param>
    public Node Start(int number, Func<IDisk, IDisk>? wrap = null)
    {
        Node node = StartUnknown(number, wrap);
        foreach (Node other in Running.Where(other => other != node))
        {
            other.Replica.Introduced(Introduction(node));
            node.Replica.Introduced(Introduction(other));
        }

        return node;
    }

    /// <summary>Lets the replicas introduce themselves again to those that they are connected to.</summary>
    public void Introduce(Func<int, int, bool> isConnected)
    {
        foreach (Node from in Running)
        {
            foreach (Node to in Running)
            {
                if (from != to && isConnected(from.Number, to.Number))
                    to.Replica.Introduced(Introduction(from));
            }
        }
    }

    /// <summary>Lets the replicas introduce themselves again and again, as gale-lb does.</summary>
    public async Task IntroduceAsync(CancellationToken ended)
    {
        for (; ; await Task.Delay(50, ended))
            Introduce(static (_, _) => true);
    }

    /// <summary>They meet only when all run. On a busy machine, the first ones would bootstrap a cluster without the last.</summary>
    public void StartAll()
    {
        for (int number = 0; number < count; number++)
            StartUnknown(number, wrap: null);
        Introduce(static (_, _) => true);
    }

    public async Task StopAsync(int number)
    {
        Node? node = Running.FirstOrDefault(n => n.Number == number);
        ImmutableInterlocked.Update(ref _running, running => running.Remove(number));
        if (node is not null)
            await node.Replica.DisposeAsync();
    }

    /// <summary>Ends replicas at the same moment and without notice, as SIGKILL does.</summary>
    public async Task KillAsync(params IReadOnlyList<int> numbers)
    {
        foreach (Node node in Running.Where(n => numbers.Contains(n.Number)))
            Volatile.Write(ref node.IsKilled.Value, true);
        foreach (int number in numbers)
            await StopAsync(number);
    }

    /// <summary>Records in the directory of a stopped replica that its log may have lost entries.</summary>
    public void MarkInDoubt(int number)
    {
        byte[] mark = new byte[16];
        "GALEINC\n"u8.CopyTo(mark);
        BinaryPrimitives.WriteUInt32LittleEndian(mark.AsSpan(8), 1);
        mark[12] = (byte)LogLoss.Possible;
        File.WriteAllBytes(Path.Combine(DirectoryOf(number), "incomplete"), mark);
    }

    /// <summary>Disconnects a replica from all others, or connects it again.</summary>
    public void Cut(int number, bool isCut = true)
    {
        lock (_cut)
            _ = isCut ? _cut.Add(number) : _cut.Remove(number);
    }

    /// <summary>Writes through the current leader. Repeats the command only if it is certain that nobody has committed it.</summary>
    public async Task WriteAsync(string command)
    {
        while (true)
        {
            Node leader = await LeaderAsync();
            ProposalResult result = await leader.Replica.ProposeAsync(Encoding.UTF8.GetBytes(command), CancellationToken.None)
                .WaitAsync(Patience);
            if (result.Outcome == ProposalOutcome.Committed)
                return;
            if (!ElectsByTimeout)
                result.Outcome.Should().Be(ProposalOutcome.Busy, "the leader stays{0}", this);
            // The next leader may have the command.
            if (result.Outcome != ProposalOutcome.NotLeader
                && (await ReadAsync((await LeaderAsync()).Number)).Contains(command, StringComparer.Ordinal))
            {
                return;
            }
        }
    }

    /// <summary>Changes the members as soon as no other change is pending.</summary>
    public Task ChangeAsync(Func<Membership, bool> isDue, Func<Membership, Membership> change) =>
        BeatUntilAsync(EventuallyAsync("the members change", async () =>
        {
            Node leader = await LeaderAsync();
            if (isDue(leader.Replica.Status.Membership))
                await leader.Replica.ChangeMembershipAsync(change, CancellationToken.None).WaitAsync(Patience);
            ReplicaStatus status = leader.Replica.Status;
            return isDue(status.Membership) || status.CommitIndex < status.LastIndex ? null : "";
        }));

    /// <summary>Returns the result of a linearizable read through one replica.</summary>
    public Task<IReadOnlyList<string>> ReadAsync(int number) => EventuallyAsync($"replica {number} answers a read", async () =>
    {
        Node node = Running.Single(n => n.Number == number);
        ReadResult read = await BeatUntilAsync(node.Replica.ReadBarrierAsync(CancellationToken.None));
        if (read.Index is null)
            await BeatAsync();
        return read.Index is null ? null : (IReadOnlyList<string>)[.. node.Machine.Commands];
    });

    /// <param name="passing">The time that passes on a manual clock before each further check.</param>
    public Task UntilAsync(string what, Func<bool> condition, TimeSpan passing = default) => EventuallyAsync(what, () =>
    {
        if (condition())
            return "";
        if (passing > TimeSpan.Zero)
            (time as ManualTime)?.Advance(passing);
        return null;
    });

    public Task<T> EventuallyAsync<T>(string what, Func<T?> find)
        where T : class => EventuallyAsync(what, () => Task.FromResult(find()));

    /// <summary>Repeats a check whenever a replica has applied or logged an entry, and every few milliseconds.</summary>
    public async Task<T> EventuallyAsync<T>(string what, Func<Task<T?>> find)
        where T : class
    {
        for (long quietSince = Environment.TickCount64; ;)
        {
            // Created before the check, so that no event in between is missed.
            Task next = _any.NextAsync();
            if (await find() is { } found)
                return found;
            if (await Task.WhenAny(next, Task.Delay(5)) == next)
                quietSince = Environment.TickCount64;
            else if (Environment.TickCount64 - quietSince > Patience.TotalMilliseconds)
                throw new TimeoutException($"Nothing has happened for {Patience.TotalSeconds} s while waiting until {what}.{this}");
        }
    }

    /// <summary>One line for each running replica, for the message of a test that fails.</summary>
    public override string ToString() => string.Concat(Running.Select(node =>
    {
        ReplicaStatus s = node.Replica.Status;
        return $"\n{node.Number} ({s.Self}): {s.Role} in term {s.Term}, leader {s.Leader}, last {s.LastIndex}, committed {s.CommitIndex}, "
            + $"members {string.Join(' ', s.Membership.Members.Select(m => m.Role))}, loss {s.Loss}"
            + (node.Replica.Fatal.IsCompletedSuccessfully ? $", failed: {node.Replica.Fatal.Result}" : "");
    }));

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in Running)
            await StopAsync(node.Number);
        Directory.Delete(_root, recursive: true);
    }

    /// <summary>Starts a replica without introducing it.</summary>
    private Node StartUnknown(int number, Func<IDisk, IDisk>? wrap)
    {
        ReplicaOptions options = Configure(WithTimeouts(new ReplicaOptions
        {
            Address = Addresses[number],
            Addresses = Addresses[..count],
            Snapshots = snapshots ?? new SnapshotPolicy(),
            Store = new StoreOptions { SetDamageAside = count > 1 },
        }));
        RecordingMachine machine = CreateMachine();
        StrongBox<bool> isKilled = new();
        IDisk disk = new HookedDisk(OpenDisk?.Invoke(number) ?? FileDisk.Open(DirectoryOf(number)))
        {
            Before = operation =>
            {
                if (Volatile.Read(ref isKilled.Value))
                    throw new SimulatedCrashException();
            },
        };
        disk = wrap?.Invoke(disk) ?? disk;
        DotNextReplica replica = DotNextReplica.Open(
            options, disk, WrapMachine(number, machine), time ?? TimeProvider.System, Randomness ?? new FixedJitter(number));
        Opened(replica);
        Node node = new(number, replica, machine, new AwaitableObserver(_any)) { IsKilled = isKilled };
        ImmutableInterlocked.Update(ref _running, running => running.SetItem(number, node));
        replica.Start(new Wire(this, node), node.Observer);
        return node;
    }

    private bool IsCut(int number)
    {
        lock (_cut)
            return _cut.Contains(number);
    }

    public PeerIntroduction Introduction(Node node) =>
        new(node.Replica.Self, Addresses[node.Number], node.Replica.Status.DirectoryEmpty, Addresses[..count])
        {
            End = node.Replica.Status.End,
            HasHadLeader = node.Replica.Status.CommitIndex > node.Replica.Status.SnapshotIndex,
            IsOfSameCluster = true,
        };

    private sealed class Wire(TestCluster cluster, Node from) : IPeerTransport
    {
        public Handicaps HandicapsOf(MemberId member) =>
            NumberOf(member) is { } number && number == cluster.Witness ? Handicaps.Witness : Handicaps.None;

        public bool ExchangesCalls(MemberId member) => NumberOf(member) is { } number && cluster.CanCall(from.Number, number);

        private int? NumberOf(MemberId member) => cluster.Running.FirstOrDefault(n => n.Replica.Self == member)?.Number;

        public void Send(Message message)
        {
            cluster.Leaves(from, message);
            if (Volatile.Read(ref from.IsKilled.Value))
                return;
            Message sent = cluster.Send(message);
            if (cluster.Running.FirstOrDefault(n => n.Replica.Self == sent.To) is { } to && !cluster.IsCut(from.Number)
                && !cluster.IsCut(to.Number))
            {
                cluster.Carry(from.Number, to.Number, sent, () =>
                {
                    if (cluster.Arrives(from, to, sent))
                        to.Replica.Receive(MessageCodec.Decode(MessageCodec.Encode(sent), MessageCodec.EncodeExtension(sent)));
                });
            }
        }
    }
}
