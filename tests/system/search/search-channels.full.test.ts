// @covers services/indexes/search api/search broker/service/scan-reads broker/service/tail-reads broker/service/channel-reads
// @no-rerun
/** Tests the scope and order of search results with the index in PostgreSQL. */
import { describe } from 'mocha';
import { testChannelSearch } from './channel-search.ts';

describe('searching channels', () => testChannelSearch(() => ({})));
