using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Cli.Api;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.Storage;
using RestoreState = GaleLb.State.Commands.RestoreState;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl backup</c> and <c>galectl restore</c>: the state of a cluster as a file.</summary>
internal static class BackupCommands
{
    /// <summary>A replica needs some seconds for the largest state, and waits two for a leader.</summary>
    private static readonly TimeSpan Transfer = TimeSpan.FromSeconds(30);

    public static IEnumerable<Command> Create(GlobalOptions globals) => [Save(globals), Restore(globals)];

    private static Command Save(GlobalOptions globals)
    {
        Argument<FileInfo> file = new("FILE") { Description = "The backup; an existing file is replaced once the new one is complete" };
        Option<bool> local = new("--local") { Description = "Without a leader, save what the replica's own log contains" };
        Option<DirectoryInfo?> directory = new("--directory")
        {
            Description = "Read the data_directory of a stopped replica instead of asking a running one",
            HelpName = "DIRECTORY",
        };
        Command command = new("backup", "Save the state of the cluster to a file") { file, local, directory };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string path = parsed.GetRequiredValue(file).ToString();
            ApiRequest request = new(HttpMethod.Get, $"backup{LocalRead.Query(parsed.GetValue(local))}") { ExtraTime = Transfer };
            byte[] bytes = parsed.GetValue(directory) is { } stopped
                ? ReadDirectory(stopped.ToString(), call, globals.Environment.Time)
                : await call.Api.SendAsync(request, cancellation);
            Backup? backup = DecodeAnswer(bytes, path, out string? later);
            Write(path, bytes);
            if (backup is not { State: var state })
            {
                call.Error.WriteLine($"warning: {path}: {later}, so only its length and checksum were verified; upgrade galectl");
                ShowUnread(call, path, bytes.Length);
                return;
            }

            bool fits = RestoreState.Fits(state, bytes.Length, state.StateVersion);
            if (!fits)
                call.Error.WriteLine($"warning: {path}: {RestoreState.TooLarge}");
            Show(call, path, state, needsOfflineRestore: !fits);
        });
    }

    private static Command Restore(GlobalOptions globals)
    {
        Argument<FileInfo> file = new("FILE") { Description = "A file that galectl backup has written" };
        Option<bool> keepAddresses = new("--keep-addresses")
        {
            Description = "Keep the addresses that the replica's file gives to services, static nodes, pools and floating sections",
        };
        Option<bool> allTokens = new("--all-tokens")
        {
            Description = "Also restore the tokens of operators, readers and groups, even those revoked since the backup",
        };
        Command command = globals.HandleWrite(
            new Command("restore", "Give the cluster the services, nodes, bans and blocks of a backup") { file, keepAddresses, allTokens },
            parsed => new ApiRequest(HttpMethod.Post, PathOfRestore(parsed.GetValue(keepAddresses), parsed.GetValue(allTokens)))
            {
                Body = Read(parsed.GetRequiredValue(file).ToString()),
                ContentType = Backup.MediaType,
            },
            isAboutMembers: true);
        return WriteOptions.DescribeForce(command, "Replace the state of a cluster that is in use");
    }

    private static string PathOfRestore(bool keepsAddresses, bool keepsTokens) => (keepsAddresses, keepsTokens) switch
    {
        (true, true) => "restore?keep_addresses=true&all_tokens=true",
        (true, false) => "restore?keep_addresses=true",
        (false, true) => "restore?all_tokens=true",
        _ => "restore",
    };

    private static byte[] ReadDirectory(string directory, ApiCall call, TimeProvider time)
    {
        try
        {
            using ReadOnlyDisk disk = ReadOnlyDisk.Open(directory);
            StoredLog log = StoredLog.Read(disk);
            ClusterState state = log.ReplayCluster();
            ReplayCommand.Warn(call.Error, log, state.AppliedIndex);
            return new Backup(state, time.GetUtcNow().ToUnixTimeMilliseconds()).Encode();
        }
        catch (StorageException e)
        {
            throw new ApiException(e.Finding);
        }
    }

    /// <summary>Reads and checks the file, so that errors contain its name.</summary>
    private static byte[] Read(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            byte[] bytes = Backup.ReadFile(file);
            return RestoreState.Fits(Backup.Decode(bytes).State, bytes.Length, ClusterState.StateVersionMax)
                ? bytes
                : throw new ApiException($"{path}: {RestoreState.TooLarge}");
        }
        catch (InvalidDataException e)
        {
            throw new ApiException($"{path}: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"{path} cannot be read: {e.Message}");
        }
    }

    /// <summary>Keeps a state that was damaged in the replica as evidence, under a name that replaces no good backup.</summary>
    private static Backup? DecodeAnswer(byte[] bytes, string path, out string? later)
    {
        try
        {
            Backup.Verify(bytes);
        }
        catch (InvalidDataException e)
        {
            throw new ApiException($"the answer of the replica: {e.Message}");
        }

        try
        {
            return Backup.DecodeUnlessLater(bytes, out later);
        }
        catch (InvalidDataException e)
        {
            Write($"{path}.damaged", bytes);
            throw new ApiException(
                $"the replica's state is damaged and cannot be restored, so it is saved as {path}.damaged; make the backup on another "
                + $"replica. The fault: {e.Message}");
        }
    }

    private static void Write(string path, byte[] bytes)
    {
        try
        {
            DurableFile.Replace(path, bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ApiException($"{path} cannot be written: {e.Message}");
        }
    }

    private static void ShowUnread(ApiCall call, string path, int bytes)
    {
        if (call.IsJson)
            WriteJson(call, new JsonObject { ["file"] = path, ["bytes"] = bytes });
        else
            call.Output.WriteLine($"{path}: {bytes} bytes of a later release");
    }

    private static void Show(ApiCall call, string path, ClusterState state, bool needsOfflineRestore)
    {
        if (!call.IsJson)
        {
            call.Output.WriteLine(
                $"{path}: cluster {state.ClusterId} at index {state.AppliedIndex}, state version {state.StateVersion}; services: "
                + $"{state.Services.Count}, nodes: {state.Nodes.Count}, bans: {state.Blacklist.Count}, blocks: {state.Blocks.Count}"
                + (state.Floating.IsEmpty ? "" : $", floating: {state.Floating.Length}"));
            return;
        }

        JsonObject summary = new()
        {
            ["file"] = path,
            ["cluster_id"] = state.ClusterId.ToString(),
            ["index"] = state.AppliedIndex.Value,
            ["state_version"] = state.StateVersion,
            ["services"] = state.Services.Count,
            ["nodes"] = state.Nodes.Count,
            ["bans"] = state.Blacklist.Count,
            ["blocks"] = state.Blocks.Count,
            ["needs_offline_restore"] = needsOfflineRestore,
        };
        WriteJson(call, summary);
    }

    private static void WriteJson(ApiCall call, JsonObject summary) =>
        call.WriteJson(JsonSerializer.SerializeToUtf8Bytes(summary, CliJson.Default.JsonObject));
}
