using System.Collections.Immutable;
using System.ComponentModel;
using System.Globalization;
using System.Text;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.Node.Checks;

namespace GaleLb.Node.Load;

/// <summary>Reads the load from a program's output or from an HTTP response: a whole number on the first line.</summary>
internal sealed class NodeLoad(NodeLoadOptions options) : ILoadSource, IDisposable
{
    /// <summary>Longer than any number that is accepted.</summary>
    private const int BytesMax = 64;

    private readonly LocalHttp? _http = options.Http is { } target ? new LocalHttp(target) : null;

    public async Task<uint> MeasureAsync(ImmutableArray<PortRange> ports, CancellationToken cancellationToken)
    {
        string source = _http?.Name ?? options.Exec[0];
        try
        {
            string text = _http is null ? await RunAsync(cancellationToken) : await GetAsync(_http, cancellationToken);
            return uint.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out uint load)
                ? load
                : throw new LoadException($"{source} returned {Quote(text)}; expected a whole number from 0 to {uint.MaxValue}");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw new LoadException($"{source}: {e.Message}", e);
        }
        catch (Win32Exception e)
        {
            throw new LoadException(CheckProgram.HideArguments($"{source} cannot be run: {e.Message}", source), e);
        }
        catch (OperationCanceledException e)
        {
            throw new LoadException($"{source} did not answer in time", e);
        }
    }

    public void Dispose() => _http?.Dispose();

    private async Task<string> RunAsync(CancellationToken cancellationToken)
    {
        (int exitCode, string? line) = await CheckProgram.ReadLineAsync(options.Exec, cancellationToken);
        return exitCode == 0 ? line ?? "" : throw new LoadException($"{options.Exec[0]} exited with {exitCode}");
    }

    private static async Task<string> GetAsync(LocalHttp http, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await http.GetAsync(cancellationToken);
        if (!response.IsSuccessStatusCode)
            throw new LoadException($"{http.Name} answered {(int)response.StatusCode}; 200 to 299 was expected");
        await using Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        byte[] start = new byte[BytesMax];
        int length = await body.ReadAtLeastAsync(start, BytesMax, throwOnEndOfStream: false, cancellationToken);
        return Encoding.UTF8.GetString(start, 0, length).Split('\n')[0];
    }

    /// <summary>The beginning of the text, with control characters replaced: it goes to the log.</summary>
    private static string Quote(string text)
    {
        string start = text.Length > BytesMax ? text[..BytesMax] + "…" : text;
        return start.Length == 0 ? "nothing" : $"\"{string.Concat(start.Select(c => char.IsControl(c) ? '?' : c))}\"";
    }
}
