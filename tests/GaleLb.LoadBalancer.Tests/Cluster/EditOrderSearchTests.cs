using System.Collections.Immutable;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using Settings = System.Collections.Immutable.ImmutableSortedDictionary<string, int>;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>
/// Draws orders of edits, copies, reloads, restarts, commands and elections. The cluster must always have what one operator gets who
/// applies each edit once.
/// </summary>
[Trait("Category", "Extended")]
public sealed class EditOrderSearchTests
{
    private const int Seeds = 25, Steps = 60;

    [Fact]
    public async Task Search_PresentStateVersion_FindsNothing() => (await SearchAsync(ClusterState.StateVersionMax)).Should().BeEmpty();

    /// <summary>That version has no history of edits, so its starts apply nothing, and late copies repeat edits.</summary>
    [Fact]
    public async Task Search_StateVersion11_FindsTheFaultsOfThatRelease() => (await SearchAsync(StateVersions.EditsOnce - 1))
        .Should().ContainMatch("*: an edit and a restart gives *").And.ContainMatch("*: a reload gives *");

    private static async Task<List<string>> SearchAsync(uint stateVersion)
    {
        List<string> faults = [];
        for (int seed = 1; seed <= Seeds; seed++)
        {
            await using FileCluster cluster = await FileCluster.StartAsync(Operator.TextOf(Operator.First), stateVersion);
            if (await new Operator(cluster, new Random(seed)).FindFaultAsync() is { } fault)
                faults.Add($"seed {seed}: {fault}");
        }

        return faults;
    }

    /// <summary>Settings are numbers by names such as "web.idle_timeout". A service exists while it has a "port".</summary>
    private sealed class Operator(FileCluster cluster, Random random)
    {
        public static readonly Settings First = Settings.Empty.Add("web.port", 80);

        private static readonly string[] Durations = ["slow_start", "idle_timeout"];

        private readonly List<Settings> _versions = [First];

        /// <summary>For each replica, the versions that its file has had.</summary>
        private readonly List<int>[] _had = [[0], [0], [0]];

        private Settings _expected = First;
        private int _lastValue = 100;
        private int _lastEditor;

        private int Newest => _versions.Count - 1;

        public static string TextOf(Settings settings) => string.Concat(settings.GroupBy(key => ServiceOf(key.Key)).Select(service =>
            $"[[services]]\nname = '{service.Key}'\n" + string.Concat(service.Select(key => key.Key.Split('.')[1] switch
            {
                "port" => $"port = {key.Value}\n",
                var name => $"{name} = '{key.Value}s'\n",
            }))));

        public async Task<string?> FindFaultAsync()
        {
            for (int step = 0; step < Steps; step++)
            {
                int at = random.Next(cluster.Files.Length);
                string done = await ActAsync(at);
                if (Describe(Read(cluster.State)) is var seen && seen != Describe(_expected))
                    return $"step {step} on replica {at + 1}: {done} gives {seen}, not {Describe(_expected)}";
            }

            return null;
        }

        private static string ServiceOf(string key) => key.Split('.')[0];

        private static string Describe(Settings settings) => string.Join(' ', settings);

        private static Settings Read(ClusterState state) => state.Services.Values.Select(service => service.Definition)
            .SelectMany(service => new KeyValuePair<string, int>[]
            {
                new($"{service.Name}.port", service.Port), new($"{service.Name}.slow_start", (int)(service.SlowStartMs / 1000)),
                new($"{service.Name}.idle_timeout", (int)(service.IdleTimeoutMs / 1000)),
            })
            .Where(key => key.Value != 0).ToImmutableSortedDictionary();

        private static Settings Without(Settings settings, string service) =>
            settings.RemoveRange(settings.Keys.Where(key => ServiceOf(key) == service));

        private async Task<string> ActAsync(int at)
        {
            ReplicaFile file = cluster.Files[at];
            switch (random.Next(12))
            {
                case 0 or 1:
                    return await EditAsync(at, _versions[^1].SetItem(DrawKey(), ++_lastValue));
                case 2:
                    // Only a file that has followed every edit can tell the return of a value from a late copy.
                    return await EditAsync(_lastEditor, DrawReturn());
                case 3 or 4 or 5:
                    Put(at, Math.Min(Newest, _had[at][^1] + random.Next(1, 3)));
                    return "a copy";
                case 6 or 7:
                    (await file.ReloadAsync()).IsOk.Should().BeTrue();
                    return "a reload";
                case 8:
                    await (random.Next(2) == 0 ? file.RestartAsync() : file.WatchAsync());
                    return "a restart or a round";
                case 9:
                    Command();
                    return "a command";
                case 10:
                    await ReturnFromImageAsync(at);
                    return "an old image";
                default:
                    await LoseLeaderAsync(file);
                    return "an election";
            }
        }

        private string DrawKey()
        {
            string[] services = [.. _versions[^1].Keys.Select(ServiceOf).Distinct()];
            return $"{random.GetItems(services, 1)[0]}.{random.GetItems(Durations, 1)[0]}";
        }

        /// <summary>Returns an earlier file, or the newest one with or without a service.</summary>
        private Settings DrawReturn()
        {
            if (random.Next(2) == 0)
                return _versions[random.Next(Math.Max(0, Newest - 2), Newest + 1)];
            return _versions[^1].ContainsKey("db.port") ? Without(_versions[^1], "db") : _versions[^1].Add("db.port", 5432);
        }

        private void Put(int at, int version)
        {
            _had[at].Add(version);
            cluster.Files[at].Write(TextOf(_versions[version]));
        }

        private async Task<string> EditAsync(int at, Settings next)
        {
            Settings before = _versions[^1];
            if (next.SequenceEqual(before))
                return "nothing";
            bool removesService = before.ContainsKey("db.port") && !next.ContainsKey("db.port");
            bool needsReload = removesService || _versions.Any(next.SequenceEqual);
            _versions.Add(next);
            Put(_lastEditor = at, Newest);
            ReplicaFile file = cluster.Files[at];
            bool restarts = random.Next(3) == 0;
            if (restarts)
                await file.RestartAsync();
            if (restarts && needsReload && !Read(cluster.State).SequenceEqual(_expected))
                return "a restart that has to wait for a reload";

            if (removesService)
                _expected = Without(_expected, "db");
            _expected = _expected.RemoveRange(before.Keys.Except(next.Keys)).SetItems(next.Except(before));
            if (restarts && !needsReload)
                return "an edit and a restart";
            (await file.ReloadAsync()).IsOk.Should().BeTrue();
            return "an edit";
        }

        private void Command()
        {
            string key = DrawKey();
            _expected = _expected.SetItem(key, ++_lastValue);
            ServiceDefinition service = cluster.State.Services[ServiceOf(key)].Definition;
            cluster.Apply(new ReplaceService(key.EndsWith(Durations[0], StringComparison.Ordinal)
                ? service with { SlowStartMs = _lastValue * 1000 }
                : service with { IdleTimeoutMs = _lastValue * 1000 }));
        }

        /// <summary>The machine starts with a file that it has had, and gets the newest one before anybody reloads it.</summary>
        private async Task ReturnFromImageAsync(int at)
        {
            ReplicaFile file = cluster.Files[at];
            file.Write(TextOf(_versions[_had[at][random.Next(_had[at].Count)]]));
            await file.RestartAsync();
            Put(at, Newest);
            await file.WatchAsync();
        }

        /// <summary>The replica starts without a leader. The answer to its next proposal is lost, which may have been committed.</summary>
        private async Task LoseLeaderAsync(ReplicaFile file)
        {
            (file.Replica.HasLeaderContact, file.Replica.Confirms) = (false, false);
            await file.RestartAsync();
            (file.Replica.HasLeaderContact, file.Replica.Confirms) = (true, true);
            file.Replica.Delays = proposal =>
            {
                file.Replica.Delays = _ => false;
                if (random.Next(2) == 0)
                    file.Replica.Apply(proposal);
                return true;
            };
            await file.WatchAsync();
        }
    }
}
