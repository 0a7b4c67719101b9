using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Requests;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Maps handlers to endpoints. Handlers can be added only here, so every endpoint is in the OpenAPI document, and waits for its turn.
/// </summary>
internal sealed class ApiRoutes(IEndpointRouteBuilder routes, RequestThreads threads)
{
    private const string IgnoredHeader = "Gale-Ignored";

    // HEAD is handled like GET, and the server omits the body (RFC 9110, section 9.3.2).
    private static readonly string[] Reading = [HttpMethods.Get, HttpMethods.Head];

    private readonly ReadQuery _queries = new();

    public void Map(ApiEndpoint endpoint, Func<HttpRequest, IResult> handler) =>
        Map(endpoint, request => Task.FromResult(handler(request)));

    public void Map(ApiEndpoint endpoint, Func<HttpRequest, Task<IResult>> handler)
    {
        if (!endpoint.IsWrite)
            _queries.Add(endpoint);
        Func<HttpRequest, Task<IResult>> answer = endpoint.IsWrite ? handler : request => ReadAsync(request, endpoint, handler);
        routes.MapMethods(endpoint.Path, endpoint.IsWrite ? [endpoint.Method] : Reading, context => AnswerAsync(context, endpoint, answer));
    }

    /// <param name="handler">Also receives the parameter of the path.</param>
    public void Map(ApiEndpoint endpoint, Func<HttpRequest, string, Task<IResult>> handler) => Map(endpoint, request =>
        request.RouteValues[endpoint.PathParameter!] is string value
            ? handler(request, value)
            : Task.FromResult<IResult>(Problem.BadRequest($"A name is missing at the end of {request.Path}.")));

    private async Task AnswerAsync(HttpContext context, ApiEndpoint endpoint, Func<HttpRequest, Task<IResult>> handler)
    {
        try
        {
            if (threads.Of(endpoint) is { } queue)
                await queue.AnswerAsync(context, handler);
            else
                await (await handler(context.Request)).ExecuteAsync(context);
        }
        catch (Problem problem) when (!context.Response.HasStarted)
        {
            await problem.ExecuteAsync(context);
        }
    }

    /// <summary>Runs the handler of a read request, and adds to its response which parameters had no effect.</summary>
    private async Task<IResult> ReadAsync(HttpRequest request, ApiEndpoint endpoint, Func<HttpRequest, Task<IResult>> handler)
    {
        string[] ignored = _queries.FindIgnored(endpoint, request.Query);
        IResult result = await handler(request);
        if (ignored.Length == 0)
            return result;
        request.HttpContext.Response.Headers[IgnoredHeader] = string.Join(", ", ignored.Select(Uri.EscapeDataString));
        return result is IValueHttpResult { Value: AnswerDocument answer }
            ? Results.Json(answer with { Ignored = ignored }, answer.GetType(), RestJson.Answers)
            : result;
    }
}
