using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;

namespace GaleLb.Cli.Commands;

/// <summary>The context of a command: the API client and the output.</summary>
internal sealed class ApiCall(ApiClient api, Display display)
{
    public ApiClient Api { get; } = api;
    public OutputFormat Format => display.Format;
    public TextOutput Output => display.Output;
    public TextOutput Error => display.Error;
    public bool IsWide => Format == OutputFormat.Wide;
    public bool IsJson => Format == OutputFormat.Json;

    /// <summary>Whether a terminal shows the default format. That omits ids and digests, which programs may read from a pipe.</summary>
    public bool IsBrief => Format == OutputFormat.Table && Output.IsTerminal;

    /// <summary>Requests a document and prints it: as JSON, or formatted by <paramref name="view"/>.</summary>
    public Task ShowAsync<T>(string path, JsonTypeInfo<T> type, Action<T> view, CancellationToken cancellation)
        where T : class
    {
        return ShowWithDetailsAsync(path, type, ViewAsync, cancellation);

        Task ViewAsync(T document)
        {
            view(document);
            return Task.CompletedTask;
        }
    }

    /// <summary>Requests a document and prints it: as JSON, or by a view that makes further requests.</summary>
    public async Task ShowWithDetailsAsync<T>(string path, JsonTypeInfo<T> type, Func<T, Task> view, CancellationToken cancellation)
        where T : class
    {
        byte[] body = await Api.GetAsync(path, cancellation);
        if (IsJson)
        {
            WriteJson(body);
        }
        else
        {
            await view(ApiClient.Parse(body, type));
        }
    }

    /// <summary>Requests a document and prints it as JSON or in a general format.</summary>
    public async Task ShowAsync(string path, CancellationToken cancellation)
    {
        byte[] body = await Api.GetAsync(path, cancellation);
        if (IsJson)
        {
            WriteJson(body);
        }
        else
        {
            DocumentView.Write(body, Output);
        }
    }

    /// <summary>Writes a response with all fields, including those that this version does not know.</summary>
    public void WriteJson(byte[] body)
    {
        try
        {
            display.WriteJson(body);
        }
        catch (JsonException e)
        {
            throw new ApiException($"the answer is not JSON: {e.Message}");
        }
    }
}
