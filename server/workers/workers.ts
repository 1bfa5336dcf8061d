/** Runs the services of a gateway or worker node. On any other node, it only rejects their calls. */
import type { ConversationTools } from '../../admin/admin-service.ts';
import { findGroupDependents } from '../../admin/dependents/group-dependents.ts';
import { GroupService } from '../../admin/groups.ts';
import { QuarantineService } from '../../admin/quarantine-service.ts';
import { MessageTrace } from '../../admin/trace/message-trace.ts';
import type { Metered, MetricSample } from '../../core/monitoring/observe.ts';
import type { ServiceDescriptor } from '../../platform/service/descriptor.ts';
import { ServiceHost } from '../../platform/service/service-host.ts';
import { SERVICES } from '../../services/service-list.ts';
import { createModeration } from './moderation.ts';
import { createServiceContext, type ServiceContext } from './service-context.ts';
import type { WorkersOptions } from './workers-options.ts';

export class Workers extends ServiceHost<typeof SERVICES> {
  conversations: ConversationTools | undefined;
  #gateways: Metered | undefined;

  constructor() {
    // This check fails if a service's options name a dependency that the context lacks.
    super(SERVICES satisfies Record<string, ServiceDescriptor<ServiceContext>>);
  }

  /** Provides the node's components, and starts the services that precede the gateway. */
  connect(options: WorkersOptions): void {
    const context = createServiceContext(options, this);
    this.#gateways = context.gateways;
    this.conversations = {
      groups: new GroupService(context),
      findDependents: (userId) => findGroupDependents(context, userId),
      moderation: createModeration(options),
      quarantine: new QuarantineService(options.stores),
      trace: new MessageTrace({
        ...context,
        get nodes() {
          return options.membership.nodes;
        },
        fetchHops: (node, request) => options.nodes.fetchHops(node, request),
        push: () => this.running.push,
      }),
    };
    this.startEarly(context);
  }

  override metrics(): readonly MetricSample[] {
    return [...super.metrics(), ...(this.#gateways?.metrics() ?? [])];
  }
}
